/** A forwarded message never leaves with an expiry of 0, which Mosquitto takes for none. */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { eventually } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { connectAsync } from '../mqttjs/index.ts';
import { owned, serve } from '../testing/mqttjs-clients.ts';
import { ReceivingClient } from '../testing/receiving-client.ts';
import { publish } from '../testing/scripted-server.ts';
import type { Message } from './message.ts';

for (const [form, optionsOf, isOwnExpiry] of [
  ['itself', (message: Message) => message, false],
  ['a copy', (message: Message) => ({ ...message, retain: true }), false],
  ['a copy with a new expiry', (message: Message) => ({ ...message, expiryMs: 9000 }), true],
] as const)
  for (const [seconds, waitMs, left] of [
    [3, 1500, [2]],
    [3, 3000, []],
    [0, 0, [1]],
    [0, 1000, []],
  ] as const)
    test(`a message with ${seconds} s is forwarded as ${form} after ${waitMs} ms`, async t => {
      const world = new ReceivingClient(t);
      const subscription = await world.settled(world.mqtt.subscribe('in', { qos: 1 }));
      const undelivered: string[] = [];
      world.mqtt.on('undelivered', ({ topic, error }) => undelivered.push(topic, error.code));
      await world.send('in', { properties: { messageExpiryInterval: seconds } });
      const message = (await subscription[Symbol.asyncIterator]().next()).value!;
      await world.clock.advance(waitMs);
      await world.settled(world.mqtt.publish('out', message.payload, optionsOf(message)));
      const sent = world.last
        .got(PacketType.publish)
        .map(one => one.properties?.messageExpiryInterval);
      deepEqual(sent, isOwnExpiry ? [9] : left);
      deepEqual(undelivered, sent.length > 0 ? [] : ['out', 'expired']);
      deepEqual(world.mqtt.stats.undelivered, 1 - sent.length);
    });

test('the drop-in for MQTT.js forwards no expired message, and still sends its own expiry of 0', async t => {
  const fixture = new Fixture(t);
  const { servers, url } = await serve(fixture, () => undefined, 5);
  const client = owned(fixture, await connectAsync(url, { protocolVersion: 5 }));
  client.on('message', (topic, payload, { properties }) => {
    client.publish(topic, payload, {
      qos: 1,
      properties: topic === 'own' ? { messageExpiryInterval: 0 } : { ...properties },
    });
  });
  await client.subscribeAsync('#', { qos: 1 });
  const properties = { messageExpiryInterval: 0 };
  servers[0].send(
    publish({ topic: 'expired', qos: 1, packetId: 1, dup: true, properties }),
    publish({ topic: 'last second', qos: 1, packetId: 2, properties }),
    publish({ topic: 'own', qos: 1, packetId: 3 }),
  );
  await eventually(() =>
    deepEqual(
      servers[0]
        .got(PacketType.publish)
        .map(one => [one.topic, one.properties?.messageExpiryInterval]),
      [
        ['last second', 1],
        ['own', 0],
      ],
    ),
  );
});
