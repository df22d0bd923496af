/** A fleet with three problems on two homes: the first screen, the grouped causes, and the lists for many. */
import { deepEqual, doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import { until } from '@godwit/testkit';
import { run } from '@godwit/testkit/program';
import type { Page } from 'playwright-core';
import { click, field, Visitor } from '../../support/dashboard/browser.ts';
import type { SharedPlant } from '../../support/dashboard/shared-plant.ts';
import { launcher, Site } from '../../support/site.ts';

const readings = 'tenants/+/devices/+/readings';
const config = `mountPoint = "tenants/\${tenant}/"
[storage]
dataDir = "@/data"
[admin]
requestsPerSecondMax = 1000
[threads]
homes = 2
[acl]
store = true
[[authenticators]]
type = "store"
[[streams]]
name = "log"
filter = "${readings}"
`;
const password = 'p'.repeat(22);

let site: Site;
let adminUrl: string;
let visitor: Visitor;
let page: Page;

const see = (text: string | RegExp): Promise<void> => page.getByText(text).first().waitFor();
const api = (method: string, path: string, body?: object) =>
  site.api(`/api/v1${path}`, method, body);

async function stage(): Promise<void> {
  await api('PUT', '/schemas/reading', {
    filter: readings,
    schema: '{"type":"object","required":["celsius"]}',
    onMismatch: 'mark',
  });
  await api('PUT', '/flows/online', { from: readings, to: 'copies' });
  await api('POST', '/flows/online/pause');
  for (let at = 10; at < 34; at += 1) {
    const name = `fridge-${at}`;
    const attributes = { tenant: at < 30 ? 'acme' : 'birch' };
    await api('POST', '/users', {
      name,
      password,
      isRandom: true,
      attributes,
      rules: [{ allow: 'publish', topics: '#' }],
    });
    const device = await site.connect(name, { username: name, password });
    await device.publishAsync(`devices/${name}/readings`, `{"temp":${at}}`, {
      qos: 1,
      retain: true,
    });
    // A refused login is an open problem until a client with its identifier connects.
    if (at >= 30) await rejects(site.connect(`spare-${at}`, { username: name, password: 'old' }));
  }
}

async function firstScreen(): Promise<void> {
  await visitor.goTo('/');
  await see('3 open problems');
  const lines = page.getByRole('list', { name: 'Open problems' });
  match(
    await lines.innerText(),
    /Flow "online" was paused.*24 clients of "tenants\/\w+\/" and "tenants\/\w+\/" sent payloads that the schema "reading" marked.*4 clients of "tenants\/birch\/" could not connect: the user exists, but the password is wrong/s,
  );
  doesNotMatch(await page.getByRole('main').innerText(), /godwit ctl|could not publish/);
  for (const part of [lines, page.getByRole('region', { name: 'Charts' })]) {
    const { y, height } = (await part.boundingBox())!;
    ok(y + height <= 900);
  }
  await page.getByRole('button', { name: '24 clients' }).click();
  await click(page, 'Show more clients');
  await until(async () => (await lines.getByRole('link', { name: /^fridge/ }).count()) === 24);
  await page.getByText('Week', { exact: true }).click();
  await see('Shaded times had alarms');
  await page.locator('.u-over').first().hover();
  await page
    .getByRole('figure')
    .getByText(/\d\d:\d\d:00/)
    .first()
    .waitFor();
  deepEqual(await visitor.barriers(), []);
}

async function stillButtons(): Promise<void> {
  await visitor.goTo('/flow?name=online');
  const placeOfEdit = () => page.getByRole('link', { name: 'Edit' }).boundingBox();
  const paused = await placeOfEdit();
  await visitor.goTo('/');
  await click(page, 'Resume the flow');
  await see('online is resumed');
  await visitor.goTo('/flow?name=online');
  await page.getByText('0 messages', { exact: true }).waitFor();
  deepEqual(await placeOfEdit(), paused);
}

async function lists(): Promise<void> {
  await visitor.goTo('/client?id=fridge-12');
  await see('Messages from it1 (0/s)');
  await visitor.goTo('/stream?name=log&search=fridge-11');
  await see('{"temp":11}');
  equal(await page.getByText('{"temp"').count(), 1);
  await visitor.goTo('/connect?name=fridge-31');
  await see('is taken in a tenant');
  await field(page, 'Tenant').fill('birch');
  await see('tenants/birch/devices/fridge-31/#');
  await field(page, 'Tenant').fill('');
  await field(page, 'Device name').fill('new');
  await see('The device gets the user new');
  await field(page, 'Tenant').and(page.locator(':invalid')).waitFor();

  await visitor.goTo('/topics?name=tenants/acme/devices/fridge-25/readings');
  await page.locator('.tree [aria-current]').waitFor();
  const devices = page.getByRole('button', { name: /^fridge/ });
  equal(await devices.count(), 6);
  await click(page, 'More of tenants/acme/devices/');
  await until(async () => (await devices.count()) === 20);

  await api('PATCH', '/limits', { inflightMax: 10 });
  await visitor.goTo('/configuration');
  await see(/limits.inflightMax is 10 now, and would become \d+/);

  await visitor.goTo('/users?search=tenant%3Dbirch');
  await see(/^4 users/);
  await click(page, 'Change these users');
  await field(page, 'Group').fill('leaving');
  await see('This changes 4 of 4 users');
  await click(page, 'Apply');
  await page.getByRole('row', { name: /^fridge-33 .* leaving/ }).waitFor();
  deepEqual(visitor.complaints, []);
}

async function terminal(): Promise<void> {
  await until(async () => (await site.items('/alarms/history')).some(one => one.summary));
  const line = `"${process.execPath}" "${launcher}" ctl problems --url ${adminUrl}`;
  const grouped = await run('script', ['-qec', line, '/dev/null']);
  match(grouped, /flow "online" was paused.*\r\n.*ended.*\r\n {2}At its worst/);
  const [, id] = /24 clients of .*? sent payloads.*?--cause-id ([^\r\n]*)/s.exec(grouped)!;
  const listed = await run('sh', ['-c', line.replace('problems', `refused --cause-id ${id}`)]);
  for (const text of [listed, await site.ctl('problems')])
    equal(text.match(/publish {2}fridge/g)?.length, 24);
  await rejects(
    site.ctl('change-users', '--attr', 'tenant=x', '--attr', 'tenant=birch', '--disable', '--yes'),
    /names an attribute twice/,
  );
  match(
    await site.ctl('change-users', '--attr', 'tenant=birch', '--disable', '--yes'),
    /to disconnect: 4.\nUsers changed: 4/,
  );
  equal((await site.ctl('users', '--attr', 'tenant=birch')).match(/disabled/g)?.length, 4);
}

export function testFleetPages({ browser }: SharedPlant): void {
  suite('a fleet', () => {
    site = new Site({ after });
    before(async () => {
      adminUrl = (await site.start(config)).adminUrl!;
      await stage();
      const look = { width: 1440, height: 900, colorScheme: 'light' } as const;
      visitor = site.own(await Visitor.come(browser(), adminUrl, look), () =>
        visitor[Symbol.asyncDispose](),
      );
      page = visitor.page;
    });
    test('the first screen has the charts, and one line for each problem', firstScreen);
    test('a cure is a button, and no button of a flow moves', stillButtons);
    test('clients, streams, topics and users can be found among many', lists);
    test('ctl groups causes on a terminal only, and changes many users', terminal);
  });
}
