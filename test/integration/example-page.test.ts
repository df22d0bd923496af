/** The page in `examples/page`, as vite serves it, in Debian's chromium. */
import { deepEqual, equal } from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { Broker } from '@godwit/broker';
import { Fixture } from '@godwit/testkit/fixture';
import { freePort } from '@godwit/testkit/free-port';
import { listenWebSocket } from '@godwit/transport/node';
import { createServer, defaultClientConditions } from 'vite';
import { BrowserPage, chromiumMissing } from '../support/browser-page.ts';
import { suiteMs } from '../support/inbox.ts';
import { skipWhereMissing } from '../support/installed.ts';

test('a page shows what sensors say', {
  skip: skipWhereMissing(chromiumMissing),
  timeout: suiteMs,
}, async t => {
  const fixture = new Fixture(t);
  const root = join(import.meta.dirname, '../..');
  const server = await createServer({
    root: join(root, 'examples/page'),
    cacheDir: join(root, '.cache/vite'),
    configFile: false,
    logLevel: 'error',
    resolve: { conditions: ['godwit-source', ...defaultClientConditions] },
    server: { host: '127.0.0.1', port: await freePort(), fs: { allow: [root] } },
  });
  fixture.own(server);
  await server.listen();
  const [address] = server.resolvedUrls?.local ?? [];
  const broker = fixture.own(new Broker());
  const { origin } = new URL(address);
  const place = { host: '127.0.0.1', port: 0, allowsOrigin: (asked: string) => asked === origin };
  const listener = fixture.own(await listenWebSocket(place, stream => broker.accept(stream)));

  await using browser = await BrowserPage.open();
  const { page } = browser;
  broker.publish('sensors/kitchen/temperature', '20.5', { qos: 1, retain: true });
  await page.goto(`${address}?ws://${listener.address}/mqtt`);
  await page.getByText('20.5 °C').waitFor();
  broker.publish('sensors/cellar/temperature', '12', { qos: 1 });
  broker.publish('sensors/kitchen/temperature', '21', { qos: 1 });
  await page.getByText('21 °C').waitFor();
  deepEqual(await page.locator('tr').allInnerTexts(), ['kitchen\t21 °C', 'cellar\t12 °C']);
  equal(await page.locator('#state').innerText(), 'there');
  deepEqual(browser.complaints, []);
});
