/** After a crash, a new QoS 2 message must not pass for a duplicate of an earlier one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import { type DurableWorld, durableWorld } from '../testing/durable-world.ts';
import { publishOf, subscribe, textOf } from '../testing/test-broker.ts';

const { connect, connack, publish, pubrec, pubrel, pubcomp } = PacketType;
const packetId = 7;
const release = { type: pubrel, packetId, reasonCode: 0 } as const;

/** A stored session that has just published a QoS 2 message for another stored session. */
async function publisher(world: DurableWorld, topic: string): Promise<RawClient> {
  await world.lasting({}, '#');
  const writer = await world.lasting({ clientId: 'writer' }, 'own');
  writer.send(publishOf(topic, 'old', { qos: 2, packetId }));
  return writer;
}

/** Syncs only as often as it takes for the answer to come, then crashes and reuses the identifier. */
async function reuseAfter(
  world: DurableWorld,
  client: RawClient,
  answer: PacketType,
): Promise<void> {
  const { metrics } = world.broker;
  const { bytesSent } = metrics;
  await world.settle();
  for (let syncs = 0; syncs < 3 && metrics.bytesSent === bytesSent; syncs += 1) await world.sync();
  await client.expect(answer);
  const next = await world.crash();
  const reader = await next.connected();
  await subscribe(reader, 't');
  const writer = await next.lasting({ clientId: 'writer' });
  writer.send(publishOf('t', 'new', { qos: 2, packetId }));
  await next.sync();
  await writer.expect({ type: pubrec, packetId, reasonCode: 0 });
  assert.equal(textOf(await reader.expect(publish)), 'new');
}

test('PUBREL is repeated on a new connection before the first one is stored', async () => {
  const world = await durableWorld();
  const writer = await publisher(world, 't');
  await world.sync();
  await writer.expect(pubrec);
  writer.send(release);
  await world.settle();
  const again = await world.lasting({ clientId: 'writer' });
  again.send(release);
  await reuseAfter(world, again, pubcomp);
});

test('with ack memory, PUBREL comes before the message is stored', async () => {
  const world = await durableWorld({ ackRules: [{ filter: 'quick', ack: 'memory' }] });
  const writer = await publisher(world, 'quick');
  await writer.expect(pubrec);
  writer.send(release);
  await world.sync();
  await reuseAfter(world, writer, pubcomp);
});

test('a crash undoes a Clean Start, and brings back the old session', async () => {
  const world = await durableWorld();
  const writer = await publisher(world, 't');
  await world.sync();
  await writer.expect(pubrec);
  const again = world.client();
  again.send({
    type: connect,
    protocolVersion: 5,
    clientId: 'writer',
    cleanStart: true,
    keepAlive: 0,
  });
  await reuseAfter(world, again, connack);
});
