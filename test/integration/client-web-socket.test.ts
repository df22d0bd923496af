/** WebSocket clients in special settings: a page with slowed timers, and `createWebsocket`. */
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { createBroker } from '@godwit/broker/node';
import { connectAsync } from '@godwit/client/mqttjs';
import { Fixture } from '@godwit/testkit/fixture';
import { WebSocket } from 'ws';
import { BrowserPage, chromiumMissing } from '../support/browser-page.ts';
import { suiteMs } from '../support/inbox.ts';
import { skipWhereMissing } from '../support/installed.ts';

declare const mqtt: { mqttjs: typeof import('@godwit/client/mqttjs-page') };

test('keep alive holds in a page whose timers do not fire', {
  skip: skipWhereMissing(chromiumMissing),
  timeout: suiteMs,
}, async () => {
  await using broker = await createBroker();
  const { url } = await broker.listen('ws://127.0.0.1:0/mqtt');
  await using browser = await BrowserPage.open();
  await browser.page.evaluate('void (globalThis.setTimeout = globalThis.setInterval = () => 0)');
  const event = await browser.page.evaluate(async address => {
    const client = await mqtt.mqttjs.connectAsync(address, { keepalive: 5 });
    return new Promise(resolve =>
      client.on('packetreceive', ({ cmd }) => resolve(cmd)).on('close', () => resolve('close')),
    );
  }, String(url));
  deepEqual([event, browser.complaints], ['pingresp', []]);
});

test('createWebsocket makes the connection, and its errors are reported', async t => {
  const fixture = new Fixture(t);
  await using broker = await createBroker();
  const listener = await broker.listen('ws://127.0.0.1:0/mqtt');
  let calls = 0;
  const createWebsocket = (url: string, protocols: string[]): WebSocket => {
    calls += 1;
    return new WebSocket(url, protocols);
  };
  const client = fixture.own(await connectAsync(listener.url, { createWebsocket }), each =>
    each.endAsync(true),
  );
  await client.publishAsync('a', new Uint8Array(100_000), { qos: 2 });
  await client.endAsync();
  await listener.close();
  await rejects(connectAsync(listener.url, { createWebsocket }), { code: 'ECONNREFUSED' });
  equal(calls, 2);
});
