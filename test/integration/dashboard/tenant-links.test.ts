/** Every link and button that names a client or a cause keeps its tenant. */
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import { until } from '@godwit/testkit';
import type { MqttClient } from 'mqtt';
import type { Browser, Page } from 'playwright-core';
import { chromiumMissing, click, field, Visitor } from '../../support/dashboard/browser.ts';
import { NamesakeSite, north, password, south } from '../../support/dashboard/namesake-site.ts';

const desktop = { width: 1440, height: 900, colorScheme: 'light' } as const;
const northsGateway = `/client?id=gateway&tenant=${encodeURIComponent(north)}`;

suite('actions in a tenant', { skip: chromiumMissing }, () => {
  const site = new NamesakeSite({ after });
  let adminUrl: string;
  let browser: Browser;
  let visitor: Visitor;
  let page: Page;
  let own: MqttClient;
  let other: MqttClient;
  const see = (text: string | RegExp): Promise<void> => page.getByText(text).first().waitFor();
  const follow = (name: string) => page.getByRole('link', { name, exact: true }).first().click();
  const sendWrong = (client: MqttClient, text = '{}') =>
    client.publishAsync('readings', text, { qos: 1 }).catch(() => {});

  before(async () => {
    adminUrl = await site.open();
    [other, own] = [await site.device('south'), await site.device('north')];
    await own.publishAsync('state', 'on', { qos: 1, retain: true });
    await own.subscribeAsync(['commands', '$share/all/jobs']);
    browser = site.own(await Visitor.launch());
    visitor = site.own(await Visitor.come(browser, adminUrl, desktop), () =>
      visitor[Symbol.asyncDispose](),
    );
    page = visitor.page;
  });

  for (const [what, path] of [
    ["a topic's sender", `/topics?name=${north}state`],
    ["a topic's receiver", `/topics?name=${north}commands`],
    ['a member of a group', `/group?filter=$share/all/${north}jobs`],
    ['a subscription', '/subscriptions'],
    ["a tenant's client", `/tenant?name=${north}`],
    ['an event', '/activity'],
  ]) {
    test(`${what} leads to the client of its tenant`, async () => {
      await visitor.goTo('/manual');
      await visitor.goTo(path);
      const link = page.getByRole('link', { name: 'gateway', exact: true }).first();
      await until(async () => {
        if (path === '/activity')
          await own.unsubscribeAsync('nothing').then(() => own.subscribeAsync('nothing'));
        return link.isVisible();
      });
      equal(await link.getAttribute('href'), `#${northsGateway}`);
    });
  }

  test('Watch shows only its packets', async () => {
    await visitor.goTo(northsGateway);
    await see(/^Online for/);
    await click(page, 'Watch');
    const packets = page.getByRole('list', { name: 'Packets, the newest first' });
    await until(async () => {
      await other.publishAsync('of-south', '', { qos: 1 });
      await own.publishAsync('of-north', '', { qos: 1 });
      return (await packets.getByText('of-north').count()) > 1;
    });
    doesNotMatch(await packets.innerText(), /of-south/);
  });

  test("a mute on a tenant's page leaves the other's problem open, and the largest cause leads", async () => {
    await sendWrong(await site.device('south', 'early'), 'no JSON');
    await sendWrong(own);
    await visitor.goTo(`/tenant?name=${north}`);
    await page.getByRole('list', { name: 'Open problems' }).getByRole('button').first().click();
    await click(page, 'Mute for a day');
    await see('1 muted problem');
    for (const id of ['a', 'b', 'c']) await sendWrong(await site.device('south', id));
    await visitor.goTo('/');
    await see('2 open problems');
    const first = page.getByRole('list', { name: 'Open problems' }).getByRole('listitem').first();
    match(await first.innerText(), /^4 clients/);
  });

  test('Limit and Ban name the tenant, and reach only its client', async () => {
    await visitor.goTo(northsGateway);
    await follow('Limit');
    await field(page, 'Payload bytes').fill('100');
    await click(page, 'Save');
    await see(`in ${north}`);
    deepEqual(await site.tenantsIn('/client-limits'), [north]);
    await visitor.goTo(northsGateway);
    await follow('Ban');
    equal(await page.getByLabel('Applies in').inputValue(), north);
    deepEqual(await visitor.barriers(), []);
    await click(page, 'Ban');
    await see('gateway is banned, 1 connection ended');
    deepEqual(await site.tenantsIn('/clients?prefix=gateway&connected=true'), [south]);
    await page.getByRole('button', { name: /^Lift/ }).click();
    await see('Nobody is banned');
  });

  test("a client's page does not show the presence record of a namesake", async () => {
    await other.endAsync();
    await visitor.goTo(`/client?id=gateway&tenant=${south}`);
    await see('Its last user was south.');
    await visitor.goTo('/manual');
    await visitor.goTo(northsGateway);
    await page.getByRole('heading', { name: 'Departures' }).waitFor();
    doesNotMatch(await page.locator('main').innerText(), /south/);
    deepEqual(visitor.complaints, []);
  });

  test('each link that a confined viewer sees leads to an open page', async () => {
    await visitor.goTo('/manual');
    await site.confine();
    await using customer = await Visitor.come(browser, adminUrl, desktop);
    await customer.goTo('/');
    await customer.signIn('nora', password);
    const open = /^#\/(tenant|clients|client|refused|traffic|manual)?(\?|$)/;
    for (const [path, text] of [
      ['/', 'muted problem'],
      ['/clients', '1 session'],
      ['/clients?connected=false', '1 offline client'],
      [northsGateway, 'Departures'],
      ['/refused', 'the schema'],
      ['/traffic', 'No client is connected'],
    ]) {
      await customer.goTo(path);
      await customer.page.getByText(text).first().waitFor();
      const links = await customer.page.getByRole('link').all();
      const targets = await Promise.all(links.map(link => link.getAttribute('href')));
      deepEqual(
        targets.filter(one => !open.test(one!)),
        [],
        path,
      );
    }
    await customer.page.getByRole('button', { name: /^Find/ }).click();
    await customer.page.keyboard.type('a/#');
    await customer.page.getByText('search the manual').waitFor();
    doesNotMatch(await customer.page.getByRole('dialog').innerText(), /follow its|search topics/);
    await customer.page.getByRole('combobox').fill('gate');
    await customer.page
      .getByRole('option', { name: /^gateway/ })
      .first()
      .waitFor();
    deepEqual(
      customer.complaints.filter(text => text.includes('403')),
      [],
    );
  });
});
