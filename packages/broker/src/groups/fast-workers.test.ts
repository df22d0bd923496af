/** A fast worker with a stored session gets a backlog as loans, which need no second write. */
import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType, type PublishPacket } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import { numbers, published } from '../testing/mesh-clients.ts';
import { arrivedAt, subscribe, textOf } from '../testing/test-broker.ts';
import { sorted, Workshop } from '../testing/workshop.ts';

function acknowledge(worker: RawClient, packets: readonly PublishPacket[]): void {
  for (const { packetId } of packets)
    worker.send({ type: PacketType.puback, packetId, reasonCode: 0 });
}

/** Lets a worker acknowledge this many messages at once. @returns their payloads */
async function rush({ world }: Workshop, worker: RawClient, count: number): Promise<string[]> {
  const texts: string[] = [];
  for (let step = 0; texts.length < count; step += 1) {
    ok(step < count, 'the worker gets no more messages');
    await world.clock.advance(1);
    const packets = (await arrivedAt(worker)) as PublishPacket[];
    texts.push(...packets.map(textOf));
    acknowledge(worker, packets);
  }
  return texts;
}

/** A backlog of 600 messages on home a, of which a worker has just done the first 300. */
async function halfDone(): Promise<{ shop: Workshop; fast: RawClient; done: string[] }> {
  const shop = await Workshop.open();
  (await shop.worker('fast', 'a')).stream.destroy();
  await shop.send(600);
  const fast = await shop.connect('fast', 'a');
  return { shop, fast, done: await rush(shop, fast, 300) };
}

test('a fast worker empties a backlog without a write for each message', async t => {
  const { shop, fast, done } = await halfDone();
  const { accepts } = shop.world.engines.get('a')!;
  const offer = t.mock.method(accepts, 'offer');
  deepEqual(sorted([...done, ...(await shop.work(fast))]), numbers(600));
  deepEqual([offer.mock.callCount(), accepts.held.size], [0, 0]);
});

for (const end of ['disconnect', 'crash', 'end of the session'] as const) {
  test(`the messages that a fast worker holds go to another after a ${end}`, async () => {
    const { shop, fast, done } = await halfDone();
    const clientId = shop.world.keyOn('a', 'fast');
    const broker = shop.world.brokers.get('a')!;
    await shop.hold(fast, 0.01);
    const held = await broker.inspector.inflight(clientId, 10)!;
    deepEqual(
      held.map(({ message }) => message?.topic),
      ['jobs/any', 'jobs/any'],
    );
    let other = await shop.worker('other', 'b');
    if (end === 'disconnect') fast.stream.destroy();
    else if (end === 'end of the session') broker.endSession(clientId);
    else {
      shop.sync();
      await shop.restart();
      other = await shop.connect('other', 'b');
    }
    deepEqual(sorted([...done, ...(await shop.work(other, 10))]), numbers(600));
  });
}

test('fast workers that hang with very many jobs leave loans for a worker in memory', async () => {
  const shop = await Workshop.open({ limits: { inflightMax: 4096, queueMessagesMax: 30_000 } });
  for (const name of ['one', 'two']) (await shop.worker(name, 'a')).stream.destroy();
  await shop.send(24_000);
  let held = 0;
  for (const name of ['one', 'two']) {
    const fast = await shop.connect(name, 'a', { receiveMaximum: 4096 });
    await rush(shop, fast, 4096);
    held += (await shop.hold(fast, 0.1)).length;
  }
  ok(held >= 8000, `${held}`);
  const other = await shop.worker('other', 'a', { sessionExpiryInterval: 0 });
  deepEqual((await shop.hold(other, 0.1)).length, 2);
});

test('a slow worker gets its jobs of a backlog again after a reconnect', async () => {
  const shop = await Workshop.open();
  (await shop.worker('slow', 'a')).stream.destroy();
  await shop.send(6);
  const slow = await shop.connect('slow', 'a');
  const held = await shop.hold(slow);
  slow.stream.destroy();
  deepEqual(await shop.work(await shop.worker('other', 'a')), numbers(6).slice(2));
  const again = await shop.hold(await shop.connect('slow', 'a'));
  deepEqual(
    again,
    held.map(packet => ({ ...packet, dup: true })),
  );
});

for (const filter of ['own', '$share/second/own']) {
  test(`a fast worker gets jobs while messages of ${filter} always wait for it`, async () => {
    const { shop, fast } = await halfDone();
    const held = await shop.hold(fast, 0.01);
    await subscribe(fast, filter, { qos: 1 });
    const texts: string[] = [];
    for (let round = 0, packets = held; round < 20; round += 1) {
      for (const text of numbers(3)) await published(shop.boss, 'own', `own ${text}`);
      acknowledge(fast, packets);
      packets = await shop.hold(fast, 0.001);
      texts.push(...packets.map(textOf));
    }
    ok(texts.filter(text => !text.startsWith('own')).length >= 10, `${texts}`);
  });
}

test('a home gives only a few messages to a fast worker that has a backlog of its own', async () => {
  const { shop, fast } = await halfDone();
  await shop.hold(fast, 0.1);
  await shop.worker('stuck', 'b');
  await shop.world.clock.advance(100);
  const before = shop.group('a')!.load;
  shop.boss = await shop.world.connected(shop.world.keyOn('b', 'boss'));
  await shop.send(100);
  await shop.world.clock.advance(10);
  ok(shop.group('a')!.load - before <= 8, `${shop.group('a')!.load - before}`);
});

for (const [change, isSentAway] of [
  ['nothing changes', false],
  ['the backlog grows beyond a second of work', true],
  ['the fast worker hangs', true],
  ['the fast worker disconnects', true],
] as const) {
  test(`a busy worker on another home gets ${isSentAway ? 'more' : 'no more'} of a fast worker's backlog if ${change}`, async () => {
    const { shop, fast } = await halfDone();
    await rush(shop, fast, 100);
    const other = await shop.worker('other', 'b', { receiveMaximum: 4 });
    deepEqual((await shop.hold(other, 0.1)).length, 1);
    await shop.send(change.includes('grows') ? 1000 : 610, {}, 600);
    if (change.includes('disconnects')) fast.stream.destroy();
    const more = await shop.hold(other, change.includes('hangs') ? 3 : 0.1);
    deepEqual(more.length, isSentAway ? 3 : 0);
  });
}
