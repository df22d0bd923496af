/** Retained messages for stored sessions, and their quota over a restart. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import { type DurableWorld, durableWorld } from '../testing/durable-world.ts';
import { arrivedAt, publishOf } from '../testing/test-broker.ts';

const { publish, puback } = PacketType;
const topics = Array.from({ length: 50 }, (_, i) => `r/${i}`).sort();

async function worldWithRetained(queueMessagesMax?: number): Promise<DurableWorld> {
  const world = await durableWorld({ limits: { queueMessagesMax } });
  for (const [i, topic] of topics.entries()) {
    world.broker.publish(topic, 'x'.repeat(i % 10 === 5 ? 500 : 1), { qos: 1, retain: true });
  }
  await world.sync();
  return world;
}

/** Acknowledges messages until no more come. @returns their topics, sorted */
async function drain(world: DurableWorld, client: RawClient): Promise<string[]> {
  const found: string[] = [];
  for (;;) {
    await world.sync();
    await world.sync();
    const packets = (await arrivedAt(client)).filter(packet => packet.type === publish);
    if (packets.length === 0) return found.sort();
    for (const { topic, packetId } of packets) {
      found.push(topic);
      client.send({ type: puback, packetId, reasonCode: 0 });
    }
  }
}

for (const bound of [undefined, 1]) {
  test(`retained messages fill the window (queue bound ${bound})`, async () => {
    const world = await worldWithRetained(bound);
    const client = await world.lasting({ properties: { receiveMaximum: 20 } }, 'r/#');
    await world.sync();
    assert.equal((await arrivedAt(client)).length, 20);
  });

  test(`oversized retained messages are skipped and counted (queue bound ${bound})`, async () => {
    const world = await worldWithRetained(bound);
    const properties = { receiveMaximum: 1, maximumPacketSize: 100 };
    assert.equal((await drain(world, await world.lasting({ properties }, 'r/#'))).length, 45);
    assert.equal(world.broker.metrics.messagesDroppedTooLarge, 5);
  });

  for (const syncs of [0, 1, 2]) {
    test(`all come once after a crash ${syncs} syncs past SUBACK (queue bound ${bound})`, async () => {
      const world = await worldWithRetained(bound);
      await world.lasting({ properties: { receiveMaximum: 3 } }, 'r/#');
      for (let i = 0; i < syncs; i += 1) await world.sync();
      const next = await world.crash();
      assert.deepEqual(await drain(next, await next.lasting()), topics);
      const last = await next.crash();
      assert.deepEqual(await drain(last, await last.lasting()), []);
    });
  }
}

test('on a full disk a repeated SUBSCRIBE succeeds, and its retained messages wait', async () => {
  const world = await worldWithRetained();
  await drain(world, await world.lasting({}, 'r/#'));
  world.engine.setFull(true);
  const client = await world.lasting({}, 'r/#');
  await client.expectNothing();
  world.engine.setFull(false);
  assert.deepEqual(await drain(world, client), topics);
});

test('a feed goes on when the one before it, which waits for the disk, is unsubscribed', async () => {
  const world = await worldWithRetained();
  await drain(world, await world.lasting({}, 'r/#'));
  await world.lasting({}, 'plain');
  world.broker.publish('plain', 'x', { retain: true });
  await world.sync();
  world.engine.setFull(true);
  await world.lasting({}, 'r/#');
  const client = await world.lasting({}, 'plain');
  await client.expectNothing();
  client.send({ type: PacketType.unsubscribe, packetId: 9, filters: ['r/#'] });
  await world.sync();
  const packets = (await arrivedAt(client)).filter(packet => packet.type === publish);
  assert.deepEqual(
    packets.map(({ topic }) => topic),
    ['plain'],
  );
});

test("stored retained messages count against their publisher's quota after a restart", async () => {
  const options = { limits: { retainedMessagesMax: 10 }, hooks: { authenticate: () => true } };
  const retain = async (world: DurableWorld, username: string, topic: string): Promise<number> => {
    const client = await world.connected({ clientId: username, username });
    client.send(publishOf(topic, 'x', { qos: 1, retain: true }));
    return (await client.expect(puback)).reasonCode;
  };
  const world = await durableWorld(options, true);
  for (let i = 0; i < 9; i += 1) assert.equal(await retain(world, 'anna', `a/${i}`), 0x10);
  const next = await (await world.crash()).crash();
  assert.equal(next.broker.metrics.retainedMessages, 9);
  assert.equal(await retain(next, 'anna', 'a/9'), 0x97);
  assert.equal(await retain(next, 'ben', 'b'), 0x10);
});
