/** Every page of the dashboard in each size and colour scheme, and its longer forms, in Debian's chromium. */
import { deepEqual, equal } from 'node:assert/strict';
import { suite, test } from 'node:test';
import { connect } from '@godwit/client/node';
import { chromiumMissing, Visitor } from '../../support/dashboard/browser.ts';
import { Godwit, user } from '../../support/dashboard/godwit.ts';
import { desktop, looks, sharedPlant } from '../../support/dashboard/shared-plant.ts';
import { testDecoding, testFlowPages } from './flow-pages.ts';
import { testSettingPages } from './setting-pages.ts';
import { testStreamPages } from './stream-pages.ts';

const timeout = 300_000;

/** Each page, with text that appears once it has loaded. */
const pages = [
  ['/', 'Messages'],
  ['/clients', 'north-press-1'],
  ['/client?id=night-report', 'plant/north/+/temperature'],
  ['/topics', 'plant'],
  ['/topic?name=plant/north/press-1/temperature', 'north-press-1'],
  ['/live?filter=plant/%23', 'plant/north/press-1/temperature'],
  ['/subscriptions', '4 of 4'],
  ['/group?filter=$share/analysis/plant/%2B/%2B/vibration', 'analysis-1'],
  ['/slow', 'Every client keeps up.'],
  ['/flows', 'No flows'],
  ['/flow-editor', 'Fill in From'],
  ['/queues', 'Add a queue'],
  ['/users', 'hall-north'],
  ['/user?name=hall-north', 'may publish and subscribe'],
  ['/rule-set', 'Rule 1'],
  ['/bans', '198.51.100.0/24'],
  ['/explain', 'May a client do this?'],
  ['/limits', 'connectionsMax'],
  ['/schemas', 'No schemas'],
  ['/activity', 'New connections'],
  ['/audit', 'added the user hall-north'],
  ['/configuration', 'acl.file'],
] as const;

suite('the pages of the dashboard', { skip: chromiumMissing }, () => {
  const shared = sharedPlant();
  const { signedIn } = shared;

  for (const look of looks) {
    test(`every page, ${look.width} px, ${look.colorScheme}`, { timeout }, async () => {
      await using visitor = await signedIn(look);
      for (const [path, expected] of pages) {
        await visitor.goTo(path);
        await visitor.page.getByText(expected).first().waitFor();
        // It takes seconds; on a phone there is little else than the navigation that it could find.
        if (look.width === desktop.width || path === '/') {
          // Only the colours differ in the dark.
          const rules =
            look.colorScheme === 'dark' ? ['color-contrast', 'link-in-text-block'] : undefined;
          deepEqual(await visitor.barriers(rules), [], path);
        }
        equal(await visitor.overhang(), 0, path);
      }
      deepEqual(visitor.complaints, []);
    });
  }

  testFlowPages(shared.browser);
  testDecoding(shared.browser);
  testSettingPages(shared);
  testStreamPages(shared);

  test('with two homes, it shows the clients and messages of both', { timeout }, async () => {
    await using threaded = await Godwit.start('[threads]\nhomes = 2');
    await using client = await connect(threaded.mqttUrl, { clientId: 'gauge' });
    await using visitor = await Visitor.come(shared.browser(), threaded.adminUrl, looks[0]);
    const { page } = visitor;
    await visitor.goTo('/clients');
    await visitor.signIn(user.name, user.password);
    await page.getByRole('row', { name: /^gauge .* 1$/ }).waitFor();
    await visitor.goTo('/cluster');
    await page.getByRole('row', { name: /^1 thread 512 1 / }).waitFor();
    for (let n = 0; n < 20; n += 1) await client.publish(`old/${n}`, 'x', { qos: 1, retain: true });
    await visitor.goTo('/topics');
    await page.getByRole('button', { name: 'Delete the retained messages of old/#' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
    await page.getByText('Deleted 20 retained messages').waitFor();
    await client.publish('tide', 'rising', { qos: 1, retain: true });
    await visitor.goTo('/live?filter=tide');
    await page.getByText('rising').waitFor();
    deepEqual(visitor.complaints, []);
  });

  test('a client whose session has ended shows how it left', { timeout }, async () => {
    await using present = await Godwit.start('[presence]');
    await using visitor = await Visitor.come(shared.browser(), present.adminUrl, looks[0]);
    const { page } = visitor;
    {
      await using _client = await connect(present.mqttUrl, { clientId: 'gauge' });
      await visitor.goTo('/client?id=gauge');
      await visitor.signIn(user.name, user.password);
      await page.getByRole('button', { name: 'Disconnect' }).waitFor();
    }
    await page.getByText('Offline · no session').waitFor();
    await page.getByText('it disconnected').waitFor();
    equal(await page.getByRole('button', { name: 'Disconnect' }).count(), 0);
    equal(await page.getByText('Try again').count(), 0);

    await visitor.goTo('/clients?search=gauge');
    await page.getByRole('link', { name: 'gauge', exact: true }).click();
    await page.getByText('it disconnected').waitFor();
  });
});
