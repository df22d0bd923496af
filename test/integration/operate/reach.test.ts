/** An operator reaches every client, and learns why one could not connect. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get } from 'node:http';
import { test } from 'node:test';
import { WebSocket } from 'ws';
import { Site } from '../../support/site.ts';

test('clients named with dots can be shown and kicked', async () => {
  await using site = new Site();
  await site.start();
  const [dots, other] = [await site.connect('..'), await site.connect('@..')];
  await (await site.connect('.')).subscribeAsync('t');
  assert.equal((await site.items('/clients/@./subscriptions'))[0].filter, 't');
  await Promise.all([
    new Promise<void>(resolve => dots.once('close', resolve)),
    site.ctl('kick', '..'),
  ]);
  assert.equal(other.connected, true);
  assert.equal(JSON.parse(await site.ctl('client', '@..')).clientId, '@..');
});

test('the admin port answers a request that offers HTTP/2', async () => {
  await using site = new Site();
  await site.start();
  const headers = { connection: 'Upgrade', upgrade: 'h2c' };
  const [response] = await once(
    get(`${site.server.adminUrl}/api/v1/status`, { headers, agent: false }),
    'response',
  );
  assert.equal(response.resume().statusCode, 200);
});

test('each cause of a refused handshake is listed, and an origin is also logged', async () => {
  await using site = new Site();
  await site.start('type = "ws"');
  const [url] = site.server.urls;
  const headers = { host: 'broker.example', origin: 'http://broker.example' };
  await assert.rejects(once(new WebSocket(url, 'mqtt', { headers }), 'open'), /403/);
  await assert.rejects(once(new WebSocket(url), 'open'), /400/);
  assert.equal((await fetch(url.replace('ws', 'http'))).status, 426);
  const refused = await site.ctl('refused');
  for (const cause of [/broker.example.*origins/, /no subprotocol/, /no WebSocket/])
    assert.match(refused, cause);
  assert.match(site.log, /WARN.*broker.example.*origins/i);
});
