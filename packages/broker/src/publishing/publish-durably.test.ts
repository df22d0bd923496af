/** `publishDurably` counts only the messages that a crash cannot lose. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { durableWorld } from '../testing/durable-world.ts';
import { textsAt } from '../testing/mesh-clients.ts';
import { subscribe, testBroker } from '../testing/test-broker.ts';

const good = { topic: 'a', payload: Buffer.from('x'), qos: 1, retain: false } as const;

test('the call resolves after the sync, and its messages survive a crash', async () => {
  const topics: string[] = [];
  const world = await durableWorld({
    hooks: { onPublish: (_, { topic }) => void topics.push(topic) },
  });
  (await world.lasting({}, 'a')).stream.destroy();
  await world.settle();
  const result = world.broker.publishDurably([
    good,
    { ...good, properties: { messageExpiryInterval: 1 } },
  ]);
  equal(await Promise.race([result, world.settle()]), undefined);
  await world.sync();
  deepEqual([await result, topics], [{ count: 2, fault: null }, ['a', 'a']]);
  world.engine.isAutomatic = true;
  deepEqual(await textsAt(await (await world.crash(5000)).lasting()), ['x']);
});

test('a message that can never be published ends the batch with its fault', async () => {
  for (const [options, fields, cause] of [
    [{}, { topic: 'a/#' }, /not a valid topic name/],
    [{ features: { retain: false } }, { retain: true }, /features.retain/],
    [{ limits: { topicLevelsMax: 8 } }, { topic: 'a/'.repeat(8) }, /topicLevelsMax/],
    [{ limits: { topicBytesMax: 256 } }, { topic: 'a'.repeat(257) }, /topicBytesMax/],
  ] as const) {
    const { broker } = await durableWorld(options, true);
    const { count, fault } = await broker.publishDurably([good, { ...good, ...fields }, good]);
    equal(count, 1);
    match(fault!, cause);
  }
});

test('a full disk ends the batch at the first message that needs it, without a fault', async () => {
  const world = await durableWorld({}, true);
  await world.lasting({}, 'a');
  world.engine.isFull = true;
  const publish = () => world.broker.publishDurably([{ ...good, topic: 'b' }, good]);
  deepEqual(await publish(), { count: 1, fault: null });
  const live = await world.connected();
  await subscribe(live, 'a');
  deepEqual([await publish(), await textsAt(live)], [{ count: 1, fault: null }, []]);
});

test('a call that need not wait for QoS 0 still waits for QoS 1, and for a disk that is behind', async () => {
  const world = await durableWorld({ limits: { memoryBudgetBytes: 64 * 1024 ** 2 } });
  const state = { ...good, qos: 0, retain: true } as const;
  const picture = { ...state, payload: Buffer.alloc(512 * 1024) };
  const waits: boolean[] = [];
  for (const messages of [[state], [state, good], Array(64).fill(picture)]) {
    let isWaiting = true;
    void world.broker.publishDurably(messages, false).then(() => {
      isWaiting = false;
    });
    await world.settle();
    waits.push(isWaiting);
    await world.sync();
  }
  deepEqual(waits, [false, true, true]);
});

test('a call as a client leaves other clients their turns, and ends when the broker closes', async () => {
  let count = 0;
  const world = await durableWorld({ hooks: { onPublish: () => void count++ } }, true);
  const many = Array(1000).fill({ ...good, qos: 0 });
  const whole = world.broker.publishDurably(many, false);
  ok(count > 100 && count < 200, `${count} messages in the first turn`);
  await world.settle();
  deepEqual(await whole, { count: 1000, fault: null });
  const cut = world.broker.publishDurably(Array(50).fill(many).flat(), false);
  void world.broker.close();
  await world.settle();
  ok((await cut).count < 50_000);
});

test('a program without types gets its text published, or an error for wrong arguments', async () => {
  const { broker } = testBroker({ engine: undefined });
  const publish = async (given: unknown) => broker.publishDurably(given as never);
  const messages = broker.subscribe('a')[Symbol.asyncIterator]();
  deepEqual(await publish([{ topic: 'a', payload: 'text' }]), { count: 1, fault: null });
  deepEqual((await messages.next()).value.text(), 'text');
  deepEqual(await publish([{ topic: 'a', payload: Buffer.from('x') }]), { count: 1, fault: null });
  equal((await messages.next()).value.qos, 0);
  for (const given of ['a', { topic: 'a', payload: 'text' }])
    await rejects(publish(given), /messages: .* expected an array/);
  await rejects(publish([{ topic: 'a', payload: 1, qos: 1 }]), /TypeError: payload/);
});
