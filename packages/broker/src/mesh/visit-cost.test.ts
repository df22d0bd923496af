/** Which other homes a device's visit concerns, and which of its messages they must store at once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType, type SubscribePacket } from '@godwit/protocol';
import type { AcceptLog } from '@godwit/storage';
import { published, textsAt } from '../testing/mesh-clients.ts';
import { type MeshWorld, meshWorld } from '../testing/mesh-world.ts';
import { publishOf, subscribe } from '../testing/test-broker.ts';

function subscribeOf(filter: string): SubscribePacket {
  const options = { qos: 2, noLocal: false, retainAsPublished: false, retainHandling: 0 } as const;
  return { type: PacketType.subscribe, packetId: 1, subscriptions: [{ filter, ...options }] };
}

/** The bytes that each home has received from each other one, by sender and receiver. */
function linkBytes({ brokers }: MeshWorld): Map<string, number> {
  return new Map(
    [...brokers].flatMap(([self, { mesh }]) =>
      mesh!.status().peers.map(({ name, bytesReceived }) => [name + self, bytesReceived] as const),
    ),
  );
}

/** The directions of the links that carry anything during `work` and the next look at the groups. */
async function usedLinks(world: MeshWorld, work: () => Promise<unknown>): Promise<string[]> {
  await world.clock.advance(60);
  const before = linkBytes(world);
  await work();
  await world.clock.advance(60);
  const used = [...linkBytes(world)].filter(([link, bytes]) => bytes > before.get(link)!);
  return used.map(([link]) => link).sort();
}

for (const homes of ['abc', 'abcdefghijkl']) {
  test(`among ${homes.length} homes, a visit concerns only those of its topics and its backend`, async () => {
    const world = await meshWorld([...homes]);
    const backend = await world.lasting(world.keyOn('b', 'backend'));
    await subscribe(backend, '$share/all/readings', { qos: 1 });
    const visit = async (): Promise<void> => {
      const device = await world.lasting(world.keyOn('a', 'device'));
      await subscribe(device, world.keyOn('b', 'command'), { qos: 1 });
      await published(device, 'readings', 'warm');
      await published(device, world.keyOn('c', 'state'), 'on', { retain: true });
    };
    await visit();
    assert.deepEqual(await usedLinks(world, visit), ['ab', 'ac', 'ba', 'ca']);
    assert.deepEqual(await textsAt(backend), ['warm', 'warm']);
  });
}

test('a repeated subscription gets no older value than it has just received', async () => {
  const world = await meshWorld(['a', 'b', 'c']);
  const device = await world.lasting(world.keyOn('a', 'device'));
  const writer = await world.connected(world.keyOn('b', 'writer'));
  const topic = world.keyOn('c', 'state/');
  for (const filter of ['state/+', topic]) {
    await subscribe(device, filter);
    await published(writer, topic, 'old', { retain: true });
    world.silence('b', 'c');
    writer.send(publishOf(topic, 'new', { retain: true }));
    await textsAt(device);
    device.send(subscribeOf(filter));
    await world.clock.settle();
    world.endSilence();
    assert.deepEqual(await textsAt(device), ['new'], filter);
  }
});

test('the loads of members reach all homes if the strategy reads them', async () => {
  const world = await meshWorld(['a', 'b', 'c'], { broker: { sharedStrategy: 'least-inflight' } });
  await subscribe(await world.lasting(world.keyOn('b', 'backend')), '$share/g/t', { qos: 1 });
  const device = await world.connected(world.keyOn('a', 'device'));
  assert.deepEqual(await usedLinks(world, () => published(device, 't', 'x')), ['ab', 'ba', 'bc']);
});

/** Lists `paced` or `urgent` for each entry of a home's log, and `hurry` whenever the pace is cut short. */
function watchPace(world: MeshWorld, home: string): string[] {
  const log: AcceptLog = world.engines.get(home)!.accepts;
  const [offer, settle] = [log.offer.bind(log), log.settle.bind(log)];
  const events: string[] = [];
  log.offer = (...args) => {
    events.push(args[6] ? 'paced' : 'urgent');
    return offer(...args);
  };
  log.skipPace = () => void events.push('hurry');
  log.settle = done => {
    events.push('hurry');
    settle(done);
  };
  return events;
}

test("a peer's message keeps the pace unless somebody waits for it", async () => {
  const world = await meshWorld(['a', 'b']);
  await subscribe(await world.lasting(world.keyOn('b', 'backend')), 't', { qos: 1 });
  const device = await world.connected(world.keyOn('a', 'device'));
  await world.clock.settle();
  const events = watchPace(world, 'b');
  for (const [pauseMs, retain, expected] of [
    [100, false, ['paced']],
    [1, false, ['paced', 'hurry']],
    [100, false, ['paced']],
    [100, true, ['paced', 'hurry']],
  ] as const) {
    await world.clock.advance(pauseMs);
    await published(device, 't', 'x', { retain });
    await world.clock.settle();
    assert.deepEqual(events.splice(0), expected);
  }
  await world.brokers.get('b')!.publishDurably([publishOf('t', 'own', { qos: 1 })]);
  assert.equal(events[0], 'urgent');
});

for (const waiter of ['an answer', 'a new subscription']) {
  test(`${waiter} does not wait behind a paced message for a peer`, async () => {
    const world = await meshWorld(['a', 'b']);
    const backend = await world.lasting(world.keyOn('b', 'backend'));
    await subscribe(backend, 'stored', { qos: 1 });
    await subscribe(backend, 'live', { qos: 0 });
    const device = await world.connected(world.keyOn('a', 'device'));
    await subscribe(device, 'request');
    world.engines.get('a')!.isAutomatic = false;
    const events = watchPace(world, 'a');
    device.send(publishOf('stored', 'x', { qos: 1 }));
    await world.clock.settle();
    assert.deepEqual(events, ['paced']);
    if (waiter === 'a new subscription') backend.send(subscribeOf('other'));
    else {
      backend.send(publishOf('request', 'x'));
      await world.clock.settle();
      device.send(publishOf('live', 'x', { qos: 1, packetId: 2 }));
    }
    await world.clock.settle();
    assert.deepEqual(events, ['paced', 'hurry']);
  });
}
