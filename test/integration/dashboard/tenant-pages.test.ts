/** Three customers have a problem each, on four homes: bad payloads, a flood and an outage. */
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, suite, test } from 'node:test';
import { argon2Hash } from '@godwit/auth';
import { until } from '@godwit/testkit';
import type { MqttClient } from 'mqtt';
import type { Browser, Page } from 'playwright-core';
import { chromiumMissing, click, field, Visitor } from '../../support/dashboard/browser.ts';
import { Site } from '../../support/site.ts';

const config = `mountPoint = "tenants/\${tenant}/"
[storage]
dataDir = "@/data"
[admin]
requestsPerSecondMax = 1000
[acl]
file = "@/acl.toml"
[threads]
homes = 4
[[authenticators]]
type = "store"
[[clientLimits]]
kind = "mountPoint"
value = "tenants/+/"
publishMessagesPerSecond = 20
[[schemas]]
name = "reading"
filter = "tenants/+/readings"
schema = '{"type":"object","required":["celsius"]}'
`;
const password = 'p'.repeat(22);
const desktop = { width: 1440, height: 900, colorScheme: 'light' } as const;

suite('tenants in the dashboard', { skip: chromiumMissing }, () => {
  const site = new Site({ after });
  let adminUrl: string;
  let browser: Browser;
  let visitor: Visitor;
  let page: Page;
  const see = (text: string | RegExp): Promise<void> => page.getByText(text).first().waitFor();
  const problems = (name = 'Open problems') => page.getByRole('list', { name });

  /** Every customer calls its devices `fridge-0` and so on. */
  async function fleet(tenant: string): Promise<MqttClient[]> {
    const user = { name: tenant, password, isRandom: true, attributes: { tenant } };
    await site.api('/api/v1/users', 'POST', user);
    const login = { username: tenant, password, properties: { sessionExpiryInterval: 3600 } };
    return Promise.all(Array.from({ length: 8 }, (_, at) => site.connect(`fridge-${at}`, login)));
  }

  before(async () => {
    site.write('acl.toml', '[[rules]]\nallow = "publish"\ntopics = "tenants/+/readings"');
    adminUrl = (await site.start(config)).adminUrl!;
    const fleets = [];
    for (const tenant of ['dark', 'loud', 'garbled', 'quiet']) fleets.push(await fleet(tenant));
    const [dark, loud, garbled] = fleets;
    for (const fridge of loud) {
      const send = (error?: Error): void => {
        if (!error) fridge.publish('readings', '{"celsius":4}', { qos: 1 }, send);
      };
      send();
    }
    browser = site.own(await Visitor.launch());
    const ages = async () =>
      (await site.items('/clients?mountPoint=tenants/dark/')).map(
        one => one.connection.connectedSeconds,
      );
    await until(async () => Math.min(...(await ages())) > 20);
    for (const fridge of dark) fridge.stream.destroy();
    await until(async () =>
      (await site.items('/alarms')).some(one => one.code === 'tenant-offline'),
    );
    for (const fridge of garbled)
      await fridge.publishAsync('readings', '{"temp":4}', { qos: 1 }).catch(() => {});
    visitor = site.own(await Visitor.come(browser, adminUrl, desktop), () =>
      visitor[Symbol.asyncDispose](),
    );
    page = visitor.page;
  });

  test('the first screen names each customer that has a problem, and no other', async () => {
    await visitor.goTo('/');
    await see('the schema');
    const text = await problems().innerText();
    match(text, /The tenant "tenants\/loud\/" keeps exceeding its rate limit/);
    match(text, /8 clients of the tenant "tenants\/dark\/" \(100%\) have lost their connection/);
    match(
      text,
      /8 clients of "tenants\/garbled\/" sent payloads that the schema "reading" refused/,
    );
    doesNotMatch(text, /quiet|home \d/);
    equal(await problems().getByRole('listitem').count(), 3, text);
    const { y, height } = (await problems().boundingBox())!;
    ok(y + height <= desktop.height);
  });

  test('each button leads to the thing that it names', async () => {
    await page.getByRole('link', { name: 'Open the schema' }).click();
    await see('"required":["celsius"]');
    await visitor.goTo('/');
    await problems().getByRole('listitem').filter({ hasText: 'dark' }).getByRole('link').click();
    await page.getByRole('heading', { name: 'tenants/dark/' }).waitFor();
    await see('1 open problem');
    await see('publishMessagesPerSecond');
    await page.getByRole('link', { name: 'fridge-3' }).waitFor();
    deepEqual(await visitor.barriers(), []);
    await page.getByRole('link', { name: 'fridge-3' }).click();
    await see(/^Offline · user dark · tenant tenants\/dark\//);
    await visitor.goTo('/client?id=fridge-3');
    await see('choose one with its mount point');
    visitor.complaints.length = 0;
  });

  test('a new device gets the tenant whose page it came from', async () => {
    await visitor.goTo('/tenant?name=tenants/quiet/');
    await see('All is well');
    await page.getByRole('link', { name: 'Connect a device' }).click();
    await see('tenants/quiet/devices/sensor-7/#');
    await field(page, 'Tenant').fill('east');
    await see('tenants/east/devices/sensor-7/#');
    await click(page, 'Add device');
    await see('Its password is');
    deepEqual(JSON.parse(await site.api('/api/v1/users/sensor-7')).attributes, { tenant: 'east' });
  });

  test('a muted problem leaves the open ones', async () => {
    await visitor.goTo('/');
    await page.getByRole('button', { name: /tenants\/loud/ }).click();
    await click(page, 'Mute for a day');
    await see('1 muted problem');
    match(await problems('Muted problems').innerText(), /tenants\/loud.*muted until/s);
    doesNotMatch(await problems().innerText(), /loud/);
    doesNotMatch(await site.api('/metrics'), /godwit_alarms\{name="tenant",severity="warning"\} 2/);
  });

  test('a customer who signs in sees only the own tenant', async () => {
    const hash = await argon2Hash(password, { memoryKiB: 8, passes: 1 });
    const user = `[[admin.users]]\nname = "dora"\npasswordHash = "${hash}"\nscopes = ["read"]\nmountPoint = "tenants/dark/"`;
    await visitor.goTo('/manual');
    site.write('godwit.toml', `${readFileSync(site.path('godwit.toml'), 'utf8')}${user}`);
    await site.api('/api/v1/config/reload', 'POST');
    await using customer = await Visitor.come(browser, adminUrl, desktop);
    await customer.goTo('/');
    await customer.signIn('dora', password);
    await customer.page.getByText('1 open problem').waitFor();
    customer.complaints.length = 0;
    for (const [path, text] of [
      ['/clients', '8 sessions'],
      ['/client?id=fridge-3', 'its connection broke'],
      ['/refused', 'No refusals found'],
      ['/traffic', 'No client is connected'],
      ['/users', 'There is no page of this name'],
    ]) {
      await customer.goTo(path);
      await customer.page.getByText(text).first().waitFor();
      doesNotMatch(await customer.page.locator('body').innerText(), /loud|garbled|quiet/, path);
    }
    deepEqual(customer.complaints, []);
  });
});
