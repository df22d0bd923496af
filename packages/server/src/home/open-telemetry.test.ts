import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { Broker } from '@godwit/broker';
import { PacketType, type PublishPacket } from '@godwit/protocol';
import { Fixture } from '@godwit/testkit/fixture';
import { loadConfig } from '../config/load-config.ts';
import { Log } from '../log/log.ts';
import { ServerSite } from '../testing/server-site.ts';
import { openTelemetry } from './open-telemetry.ts';

const silent = { write: () => true };
const traceparent = '00-0af7651916cd43dd8448eb211c80319c-00f067aa0ba902b7-01';

const message: PublishPacket = {
  type: PacketType.publish,
  topic: 'home/lamp',
  payload: new Uint8Array(),
  qos: 1,
  retain: false,
  dup: false,
  packetId: 1,
  properties: { userProperties: [['traceparent', traceparent]] },
};

test('sends the spans of a traced message to the collector', async t => {
  const site = new ServerSite(t);
  const bodies: string[] = [];
  const collector = createServer((request, response) => {
    void text(request).then(body => {
      bodies.push(`${request.method} ${request.url} ${body}`);
      response.end('{}');
    });
  });
  await once(collector.listen(0, '127.0.0.1'), 'listening');
  site.defer(() => collector.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${(collector.address() as AddressInfo).port}`;
  const set = [`telemetry.endpoint=${endpoint}`, 'telemetry.serviceName=broker 7'];
  const server = await site.startServer(await loadConfig({ set, firstListener: { port: 0 } }));
  const client = await site.connectRaw(server);
  client.send(message);
  await client.expect(PacketType.puback);
  await server.close();
  assert.equal(bodies.length, 1);
  assert.match(bodies[0], /^POST \/v1\/traces /);
  for (const part of ['receive home/lamp', 'broker 7', '0af7651916cd43dd8448eb211c80319c']) {
    assert.ok(bodies[0].includes(part), part);
  }
});

test('says what to install where the package is missing', async () => {
  await using fixture = new Fixture();
  const broker = fixture.own(new Broker());
  const log = new Log({ level: 'info', format: 'json' }, silent);
  const config = { endpoint: 'http://127.0.0.1:1', serviceName: 'x' };
  const load = (): Promise<typeof import('@godwit/telemetry')> => import(`@godwit/${'nothing'}`);
  const opening = openTelemetry(config, broker, log, load);
  await assert.rejects(opening, /missing: npm install @godwit\/telemetry$/);
});
