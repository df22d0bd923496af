/** Readers and workers lose nothing and get nothing forbidden when the disk fills or definitions change. */
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType, ReasonCode } from '@godwit/protocol';
import type { BrokerOptions } from '../options/broker-options.ts';
import { type DurableWorld, durableWorld } from '../testing/durable-world.ts';
import { asked, fedAt } from '../testing/feed-clients.ts';
import { numbers, textsAt } from '../testing/mesh-clients.ts';
import { testBroker } from '../testing/test-broker.ts';

const definitions = (filter: string) => ({
  streams: [{ name: 's', filter }],
  queues: [{ name: 'q', filter, attemptsMax: 2 }],
});

/** A broker whose stream and queue hold `count` messages, on the topics `a/0`, `a/1` and so on. */
async function holding(count: number, options: BrokerOptions = {}) {
  const world = await durableWorld({ ...definitions('a/#'), ...options }, true);
  for (const text of numbers(count)) world.broker.publish(`a/${text}`, text, { qos: 1 });
  await world.settle();
  const result = async <T>(call: Promise<T>) => (await Promise.all([call, world.settle()]))[0];
  return { ...world, result, queues: world.broker.queues };
}

test("a job from the time of another filter needs the worker's right to its topic", async () => {
  const world = await holding(2, {
    hooks: { authorizeSubscribe: (_, { filter }) => filter !== 'a/1' },
  });
  await world.result(world.broker.streams.configure(definitions('b/#')));
  const worker = await world.connected();
  await asked(worker, '$queue/q');
  deepEqual(await textsAt(worker), ['0']);
  equal(world.queues.list()[0].waitingMessages, 1);
});

for (const filter of ['$stream/s@earliest', '$queue/q']) {
  for (const isAllowed of [false, true]) {
    test(`${filter} waits for the right to a wider filter, which is ${isAllowed ? 'granted' : 'refused'}`, async () => {
      const verdict = Promise.withResolvers<boolean>();
      const world = await holding(0, {
        hooks: { authorizeSubscribe: (_, request) => request.filter !== '#' || verdict.promise },
      });
      const client = await world.connected();
      await asked(client, filter);
      const configured = world.broker.streams.configure(definitions('#'));
      await world.settle();
      world.broker.publish('b', 'secret', { qos: 1 });
      await world.clock.advance(1000);
      deepEqual(await textsAt(client), []);
      verdict.resolve(isAllowed);
      await world.result(configured);
      await world.clock.advance(2000);
      deepEqual(await textsAt(client), isAllowed ? ['secret'] : []);
    });
  }

  test(`a stored session gets each message of ${filter} once, across a full disk`, async () => {
    const world = await holding(5);
    const client = await world.lasting({ properties: { receiveMaximum: 1 } });
    await asked(client, filter);
    await world.settle();
    world.engine.setFull(true);
    const texts = await textsAt(client);
    await world.clock.advance(2000);
    world.engine.setFull(false);
    await world.clock.advance(2000);
    deepEqual([...texts, ...(await textsAt(client))], numbers(5));
  });

  test(`${filter} drops nothing for a session whose queue is short`, async () => {
    const world = await holding(9, { limits: { queueMessagesMax: 2 } });
    const client = await world.lasting();
    await asked(client, filter);
    deepEqual(await textsAt(client), numbers(9));
  });
}

test('a returned job costs no attempt, and a bad job becomes a dead letter once the disk has room', async () => {
  const { queues, result, engine, clock, connected } = await holding(1);
  const worker = await connected();
  await asked(worker, '$queue/q');
  for (const verdict of ['returned', 'returned', 'bad']) {
    const [{ attempt, packet }] = await fedAt(worker);
    equal(attempt, '1');
    if (verdict === 'bad') engine.setFull(true);
    const properties = { reasonString: 'größe', userProperties: [['job', verdict]] } as const;
    worker.send({
      type: PacketType.puback,
      packetId: packet.packetId,
      reasonCode: 0x80,
      properties,
    });
    await clock.advance(2000);
  }
  const reasons = async () => (await result(queues.deadLetters('q'))).items.map(one => one.reason);
  deepEqual(await reasons(), []);
  engine.setFull(false);
  await clock.advance(2000);
  engine.setFull(true);
  await rejects(result(queues.retry('q', 1)), /the dead letter stays/);
  deepEqual([await result(queues.retry('q')), await result(queues.retry('q', 2))], [0, 0]);
  deepEqual(await reasons(), ['refused by the worker: größe']);
  engine.setFull(false);
  equal(await result(queues.retry('q', 1)), 1);
  deepEqual([await textsAt(worker), await reasons()], [['0'], []]);
});

test('a worker gets as many jobs as its latest valid queue-concurrency', async () => {
  const world = await holding(5);
  const worker = await world.connected();
  for (const [stated, code, count] of [
    ['0', ReasonCode.topicFilterInvalid, 0],
    ['1', 1, 1],
    ['3', 1, 2],
  ] as const) {
    equal(await asked(worker, '$queue/q', { properties: [['queue-concurrency', stated]] }), code);
    equal((await fedAt(worker)).length, count);
  }
});

test('each SUBSCRIBE with an end gets its messages and then one end mark', async () => {
  const world = await holding(3);
  const reader = await world.connected();
  for (const [until, count] of [
    ['2', 2],
    ['now', 3],
    ['9', 3],
  ] as const) {
    await asked(reader, '$stream/s@earliest', { properties: [['stream-until', until]] });
    await world.clock.advance(2000);
    deepEqual(await textsAt(reader), [...numbers(count), '']);
  }
});

test("SUBACK names a reader's earlier Subscription Identifiers, also the last one before a crash", async () => {
  let world: DurableWorld = await holding(0);
  for (const [identifier, expected] of [
    [0, undefined],
    [1, '1'],
    [2, '1,2'],
    [3, '2,3'],
  ] as const) {
    if (identifier === 3) world = await world.crash();
    const reader = await world.lasting();
    const options = {
      qos: 1,
      noLocal: false,
      retainAsPublished: false,
      retainHandling: 0,
    } as const;
    reader.send({
      type: PacketType.subscribe,
      packetId: 1,
      subscriptions: [{ filter: '$stream/s', ...options }],
      properties: identifier === 0 ? {} : { subscriptionIdentifiers: [identifier] },
    });
    const { properties } = await reader.expect(PacketType.suback);
    equal(new Map(properties!.userProperties).get('stream-identifiers'), expected);
  }
});

test('definitions need valid filters and an engine, and calls need a known name', async () => {
  const { broker, queues } = await holding(0);
  await rejects(broker.streams.configure(definitions('#/a')), /filter/);
  await rejects(queues.jobs('other'), /there is no queue "other"/);
  const { streams } = testBroker({ engine: undefined }).broker;
  await rejects(streams.configure(definitions('a')), /need a storage engine/);
});
