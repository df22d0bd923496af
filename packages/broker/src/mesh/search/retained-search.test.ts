/** Tests that a search across homes finds the current retained value despite delayed messages. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { numbers, published, textsAt } from '../../testing/mesh-clients.ts';
import { type MeshWorld, meshWorld } from '../../testing/mesh-world.ts';
import { publishOf, subscribe } from '../../testing/test-broker.ts';

/** Begins a search on home b. The returned function gives the last value that the search found. */
type Searcher = (world: MeshWorld, topic: string) => Promise<() => Promise<unknown>>;

async function subscription(world: MeshWorld, filter: string) {
  const client = await world.connected(world.keyOn('b', 'new'));
  const subscriptions = [
    { filter, qos: 1, noLocal: false, retainAsPublished: false, retainHandling: 0 } as const,
  ];
  client.send({ type: PacketType.subscribe, packetId: 1, subscriptions });
  return async () => (await textsAt(client)).at(-1);
}

const searchers: Record<string, Searcher> = {
  'a subscription to the topic': subscription,
  'a subscription with a wildcard': world => subscription(world, 'r/#'),
  async findRetained(world, topic) {
    const found = world.brokers.get('b')!.inspector.findRetained(topic);
    return async () => Buffer.from((await found)!.payload).toString();
  },
  async eachRetained(world) {
    const texts: string[] = [];
    const visited = world.brokers
      .get('b')!
      .inspector.eachRetained(
        'r/#',
        async ({ payload }) => texts.push(Buffer.from(payload).toString()),
        new AbortController().signal,
      );
    return () => visited.then(() => texts.join());
  },
};

/** Home c retains a topic, home b has a subscriber for it, and the link from a to b stalls. */
async function stalled() {
  const world = await meshWorld(['a', 'b', 'c']);
  const topic = world.keyOn('c', 'r/');
  await subscribe(await world.connected(world.keyOn('b', 'sub')), 'r/#');
  const onA = await world.connected(world.keyOn('a', 'pub'));
  const onC = await world.connected(world.keyOn('c', 'pub'));
  world.silence('a', 'b');
  return { world, topic, onA, onC };
}

for (const [name, search] of Object.entries(searchers)) {
  for (const [kind, text] of Object.entries({ value: 'old', removal: '' })) {
    test(`${name} finds the newer value when an older ${kind} arrives late`, async () => {
      const { world, topic, onA, onC } = await stalled();
      // The PUBACK waits for the stalled link.
      onA.send(publishOf(topic, text, { qos: 1, retain: true }));
      await world.clock.advance(10);
      await published(onC, topic, 'new', { retain: true });
      await world.clock.advance(300);
      const lastValue = await search(world, topic);
      await world.clock.advance(100);
      world.endSilence();
      await world.clock.advance(1000);
      assert.equal(await lastValue(), 'new');
    });
  }

  for (const stalledMs of [550, 2500]) {
    test(`${name} finds a late value that needs ${stalledMs} ms more to its home`, async () => {
      const { world, topic, onA, onC } = await stalled();
      await published(onC, topic, 'old', { retain: true });
      world.silence('a', 'c');
      onA.send(publishOf(topic, 'new', { qos: 1, retain: true }));
      await world.clock.advance(300);
      const lastValue = await search(world, topic);
      await world.clock.advance(100);
      world.endSilence('a', 'b');
      await world.clock.advance(stalledMs);
      world.endSilence();
      await world.clock.advance(1000);
      assert.equal(await lastValue(), 'new');
    });
  }
}

for (const first of ['b', 'c']) {
  test(`a value from a home that lacks the new filter follows a removal from home ${first}`, async () => {
    const world = await meshWorld(['a', 'b', 'c']);
    const topic = world.keyOn('c', 'r/');
    const remover = await world.connected(world.keyOn(first, 'pub'));
    const onA = await world.connected(world.keyOn('a', 'pub'));
    world.silence('a', 'b');
    const lastValue = await subscription(world, 'r/#');
    await world.clock.advance(10);
    await published(remover, topic, '', { retain: true });
    await published(onA, topic, 'new', { retain: true });
    world.endSilence();
    assert.equal(await lastValue(), 'new');
  });
}

test('an ended subscription closes its search although an earlier feed stands still', async () => {
  const world = await meshWorld(['a', 'b']);
  const home = world.brokers.get('a')!;
  for (const name of numbers(9)) home.publish(`value/${name}`, name, { qos: 1, retain: true });
  await world.clock.advance(1000);
  const properties = { receiveMaximum: 1 };
  const stuck = await world.connected(world.keyOn('a', 'stuck'), { properties });
  const options = { qos: 1, noLocal: false, retainAsPublished: false, retainHandling: 0 } as const;
  const subscriptions = ['#', 'value/+'].map(filter => ({ filter, ...options }));
  stuck.send({ type: PacketType.subscribe, packetId: 1, subscriptions });
  await world.clock.advance(1000);
  stuck.send({ type: PacketType.unsubscribe, packetId: 2, filters: ['value/+'] });
  await world.clock.advance(1000);
  assert.deepEqual(home.inspector.miscounts(), []);
  assert.deepEqual((await textsAt(stuck)).sort(), numbers(9));
});
