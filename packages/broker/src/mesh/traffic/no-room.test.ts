/** A home without room has the others refuse a message that nobody takes, and keeps what was under way. */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { type AcknowledgementPacket, PacketType, ReasonCode } from '@godwit/protocol';
import { sleep } from '@godwit/runtime';
import type { QueueAlarm } from '../../hooks/queue-alarm.ts';
import { shareOf, withMove } from '../../shares/share-map.ts';
import { numbers, published, textsAt } from '../../testing/mesh-clients.ts';
import { meshWorld } from '../../testing/mesh-world.ts';
import { publishOf, subscribe } from '../../testing/test-broker.ts';

const limits = { queueMessagesMax: 2, inflightMax: 1 };

for (const kind of ['lasting', 'connected'] as const) {
  for (const diesTogether of [false, true]) {
    const start = async () => {
      const world = await meshWorld(['0', '1'], { broker: { limits }, mesh: { diesTogether } });
      const slow = await world[kind](world.keyOn('1', 'slow'));
      await subscribe(slow, 'a/+', { qos: 1 });
      return { world, slow, publisher: await world.connected(world.keyOn('0', 'publisher')) };
    };
    const name = `a ${kind} subscriber on ${diesTogether ? 'another thread' : 'another machine'}`;

    test(`${name} gets every message that was acknowledged`, async () => {
      const { world, slow, publisher } = await start();
      world.silence();
      for (const text of numbers(8)) equal(await published(publisher, 'a/1', text), 0);
      world.endSilence();
      await world.clock.advance(500);
      equal(await published(publisher, 'a/1', 'refused'), ReasonCode.quotaExceeded);
      deepEqual(await textsAt(slow), numbers(8));
      await world.clock.advance(500);
      equal(await published(publisher, 'a/1', 'again'), 0);
      deepEqual(await textsAt(slow), ['again']);
    });

    test(`${name} costs the others nothing, and keeps its bound`, async () => {
      const { world, slow, publisher } = await start();
      for (const text of numbers(4)) await published(publisher, 'a/1', text);
      await world.clock.advance(500);
      for (const [home, filter] of [
        ['0', 'a/+'],
        ['1', 'a/+'],
        ['1', 'a/#'],
      ]) {
        const healthy = await world.connected(world.keyOn(home, 'healthy'));
        await subscribe(healthy, filter, { qos: 1 });
        equal(await published(publisher, 'a/1', filter), 0);
        deepEqual(await textsAt(healthy), [filter]);
        healthy.stream.destroy();
        await world.clock.advance(500);
      }
      const old = await world.connected(world.keyOn('0', 'old'), { protocolVersion: 4 });
      equal(await published(old, 'a/1', 'old'), 0);
      await world.clock.advance(500);
      deepEqual(await textsAt(slow), numbers(4));
    });
  }
}

for (const sharedStrategy of ['balanced', 'round-robin'] as const) {
  for (const kind of ['lasting', 'connected'] as const) {
    test(`a ${kind} worker of a ${sharedStrategy} group gets every job that was acknowledged`, async () => {
      const world = await meshWorld(['0', '1'], { broker: { limits, sharedStrategy } });
      const worker = await world[kind](world.keyOn('1', 'worker'));
      await subscribe(worker, '$share/g/a', { qos: 1 });
      const publisher = await world.connected(world.keyOn('0', 'publisher'));
      await world.clock.advance(500);
      for (const text of numbers(12)) equal(await published(publisher, 'a', text), 0);
      await world.clock.advance(500);
      equal(await published(publisher, 'a', 'refused'), ReasonCode.quotaExceeded);
      const jobs = await textsAt(worker);
      await world.clock.advance(3000);
      equal(await published(publisher, 'a', '12'), 0);
      jobs.push(...(await textsAt(worker)));
      deepEqual(jobs.sort(), numbers(13).sort());
    });
  }
}

const fullQueues = {
  'a full queue': { filter: 'a', broker: { limits } },
  'a queue with a few bytes left': { filter: 'a', broker: { limits: { queueBytesMax: 2900 } } },
  "a worker's queue": { filter: '$share/g/a', broker: { limits, sharedStrategy: 'round-robin' } },
  "a group's queue": { filter: '$share/g/a', broker: { limits, sharedStrategy: 'balanced' } },
} as const;

for (const [name, { filter, broker }] of Object.entries(fullQueues))
  for (const end of ['completes', 'is called off'])
    for (const home of ['0', '1'])
      test(`${name} has what home ${home} acknowledges right after a move ${end}`, async () => {
        const levels: string[] = [];
        const hooks = { onQueueAlarm: ({ level }: QueueAlarm) => void levels.push(level) };
        const mesh = { sharesPerMove: 1024 };
        const world = await meshWorld(['0', '1', '2'], { broker: { ...broker, hooks }, mesh });
        const id = world.keyOn('2', 'slow');
        const slow = await world.lasting(id);
        await subscribe(slow, filter, { qos: 1 });
        slow.stream.destroy();
        const publisher = await world.connected(world.keyOn(home, 'publisher'));
        const acknowledged: string[] = [];
        const publish = async (texts: readonly string[]) => {
          for (const text of texts) {
            await world.clock.advance(500);
            if ((await published(publisher, 'a', text.padEnd(1000))) === 0) acknowledged.push(text);
          }
        };
        // The deleted copy is the one that has refused nothing, so that it seems to have room.
        await publish(numbers(end === 'completes' ? 2 : 8));
        const { store } = world;
        const replace = store.replace.bind(store);
        store.replace = async next => {
          const { move } = (await store.read())!;
          if (!move?.isPaused || !move.shares.includes(shareOf(id))) return replace(next);
          store.replace = replace;
          // The pause holds this message back, so it is routed as soon as the pause ends.
          publisher.send(publishOf('a', 'late'.padEnd(1000), { qos: 1 }));
          await sleep(world.clock, 10);
          if (end === 'is called off') await replace(withMove((await store.read())!, null));
          return replace(next);
        };
        levels.length = 0;
        await world.resize(['0', '1']);
        ok(world.brokers.get(home)!.mesh!.status().pausedMs >= 10);
        const answer = await publisher.expect({ type: PacketType.puback });
        if ((answer as AcknowledgementPacket).reasonCode === 0) acknowledged.push('late');
        await publish(['a', 'b', 'c', 'd', 'e', 'f']);
        ok(!acknowledged.includes('f'));
        const worker = await world.lasting(id);
        const texts = await textsAt(worker);
        await world.clock.advance(3000);
        texts.push(...(await textsAt(worker)));
        deepEqual(texts.map(text => text.trim()).sort(), acknowledged.sort());
        ok(levels.includes('full'));
      });

test('a home that is cut off counts as full, until the other forgets that in a restart', async () => {
  const world = await meshWorld(['0', '1'], { broker: { limits } });
  const slow = await world.lasting(world.keyOn('1', 'slow'));
  await subscribe(slow, 'a', { qos: 1 });
  const connect = () => world.connected(world.keyOn('0', 'publisher'));
  const publisher = await connect();
  for (const text of numbers(4)) await published(publisher, 'a', text);
  await world.clock.advance(500);
  world.isolate('1');
  await world.clock.advance(10_000);
  equal(await published(publisher, 'a', 'refused'), ReasonCode.quotaExceeded);
  world.crash('0');
  await world.start('0');
  const again = await connect();
  again.send(publishOf('a', '4', { qos: 1 }));
  // A home that starts holds its publishers back for one lease.
  await world.clock.advance(10_000);
  await again.expect({ type: PacketType.puback, reasonCode: 0 });
  await world.heal();
  await world.clock.advance(500);
  deepEqual(await textsAt(slow), numbers(5));
});

for (const diesTogether of [false, true]) {
  test(`another ${diesTogether ? 'thread' : 'machine'}'s messages wait for a slow disk, and none is lost`, async () => {
    const limits = { totalQueueMessagesMax: 2, inflightMax: 1, memoryBudgetBytes: 64 * 2 ** 20 };
    const world = await meshWorld(['0', '1'], { broker: { limits }, mesh: { diesTogether } });
    world.crash('1');
    world.engines.get('1')!.accepts.reportUsage(1e9);
    await world.heal();
    const slow = await world.connected(world.keyOn('1', 'slow'));
    const publisher = await world.connected(world.keyOn('0', 'publisher'));
    const healthy = await world.connected(world.keyOn('0', 'healthy'));
    await subscribe(slow, 'a', { qos: 1 });
    await subscribe(healthy, 'a', { qos: 0 });
    world.engines.get('1')!.isAutomatic = false;
    const sent = numbers(60);
    for (const [at, text] of sent.entries()) {
      publisher.send(publishOf('a', text.padEnd(500_000), { qos: 1, packetId: at + 1 }));
      await world.clock.advance(10);
      await textsAt(healthy);
    }
    world.engines.get('1')!.isAutomatic = true;
    world.engines.get('1')!.sync();
    const got: string[] = [];
    for (let round = 0; round < 10; round += 1) {
      await world.clock.advance(100);
      got.push(...(await textsAt(slow)).map(text => text.trim()));
    }
    deepEqual(got, sent);
  });
}
