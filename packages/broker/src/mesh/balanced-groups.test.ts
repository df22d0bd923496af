/** Slow, added and removed workers of a shared group, on one home and across two. */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { describe, test } from 'node:test';
import { PacketType, type PublishPacket, type QoS } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import type { BrokerOptions } from '../options/broker-options.ts';
import { numbers, published, textsAt } from '../testing/mesh-clients.ts';
import { meshWorld } from '../testing/mesh-world.ts';
import { arrivedAt, publishOf, subscribe } from '../testing/test-broker.ts';

const filter = '$share/workers/jobs';
const sorted = (texts: Iterable<string>): string[] =>
  [...texts].sort((a, b) => Number(a) - Number(b));

/** The publisher is on home a. A worker has two messages in flight, and works only in `work`. */
async function workshop(broker: BrokerOptions = {}, disk: 'none' | 'automatic' = 'automatic') {
  const world = await meshWorld(['a', 'b'], {
    disk,
    broker: { sharedStrategy: 'balanced', ...broker },
  });
  const boss = await world.connected(world.keyOn('a', 'boss'));
  return {
    world,
    boss,
    async worker(name: string, home: string, more = {}, qos: QoS = 1) {
      const properties = { receiveMaximum: 2, sessionExpiryInterval: 3600, ...more };
      const client = await world.lasting(world.keyOn(home, name), { properties });
      await subscribe(client, filter, { qos });
      return client;
    },
    async send(count: number, fields: Partial<PublishPacket> = {}) {
      for (const text of numbers(count)) equal(await published(boss, 'jobs', text, fields), 0);
    },
    async work(client: RawClient, seconds = 4) {
      const texts: string[] = [];
      for (let step = 0; step < 4 * seconds; step += 1) {
        await world.clock.advance(250);
        texts.push(...(await textsAt(client)));
      }
      return sorted(texts);
    },
  };
}

for (const [home, disk] of [
  ['a', 'automatic'],
  ['b', 'automatic'],
  ['a', 'none'],
  ['b', 'none'],
] as const) {
  describe(`with the other worker on home ${home}, and the disk "${disk}"`, () => {
    test('round robin passes over a worker that is behind, until all are', async () => {
      const { world, worker, send, work } = await workshop({ sharedStrategy: 'round-robin' }, disk);
      const slow = await worker('slow', home);
      await send(102);
      const fast = await worker('fast', 'a');
      await world.clock.advance(100);
      await send(112);
      deepEqual([(await work(slow, 1)).length, (await work(fast, 1)).length], [107, 107]);
    });

    test('an added worker takes over what a stuck worker was not sent', async () => {
      const { worker, send, work } = await workshop({}, disk);
      const stuck = await worker('stuck', 'a');
      await send(12);
      deepEqual(await work(await worker('added', home), 8), numbers(12).slice(2));
      deepEqual(await work(stuck), ['0', '1']);
    });

    test('a removed worker loses its queue at once, and its window after 30 s', async () => {
      const { world, worker, send, work } = await workshop({}, disk);
      const removed = await worker('removed', 'a');
      await send(12);
      removed.stream.destroy();
      const other = await worker('other', home);
      deepEqual(await work(other, 28), numbers(12).slice(2));
      deepEqual(await work(other, 5), ['0', '1']);
      equal(world.brokers.get('a')!.metrics.messagesReassigned, 12);
      world.engines.get('a')?.sync();
      if (disk !== 'none') world.crash('a');
      await world.heal();
      deepEqual(await work(await world.lasting(world.keyOn('a', 'removed'))), []);
    });

    test('a worker that unsubscribes before it stops loses its backlog too', async () => {
      const { world, worker, send, work } = await workshop({}, disk);
      const removed = await worker('removed', 'a');
      await send(12);
      await world.clock.advance(1000);
      removed.send({ type: PacketType.unsubscribe, packetId: 1, filters: [filter] });
      await world.clock.advance(4000);
      removed.stream.destroy();
      deepEqual(await work(await worker('other', home), 35), numbers(12));
    });

    test('two stuck workers stop passing messages to each other', async () => {
      const { world, worker, send } = await workshop({}, disk);
      await worker('one', 'a');
      await send(30);
      await worker('two', home);
      await world.clock.advance(20_000);
      const moved = Array.from(world.brokers.values(), one => one.metrics.messagesReassigned);
      deepEqual(moved, [10, 0]);
    });

    test('QoS 2 messages stay with their member', async () => {
      const { boss, worker, work } = await workshop({}, disk);
      const removed = await worker('removed', 'a', {}, 2);
      for (const packetId of [1, 2, 3]) boss.send(publishOf('jobs', 'x', { qos: 2, packetId }));
      equal((await arrivedAt(removed)).filter(one => one.type === PacketType.publish).length, 2);
      removed.stream.destroy();
      deepEqual(await work(await worker('other', home), 35), []);
    });

    test("a message of the member's own subscription stays with it", async () => {
      const { world, boss, worker, send, work } = await workshop({}, disk);
      const removed = await worker('removed', 'a');
      await subscribe(removed, 'own');
      await send(4);
      await published(boss, 'own', '99');
      await published(boss, 'jobs', '100');
      removed.stream.destroy();
      deepEqual(await work(await worker('other', home)), ['2', '3']);
      deepEqual(await work(await world.lasting(world.keyOn('a', 'removed'))), [
        '0',
        '1',
        '99',
        '100',
      ]);
    });

    test('an expired message does not move', async () => {
      const { world, worker, send, work } = await workshop({}, disk);
      await worker('stuck', 'a');
      await send(6, { properties: { messageExpiryInterval: 2 } });
      await world.clock.advance(4000);
      deepEqual(await work(await worker('added', home)), []);
      equal(world.brokers.get('a')!.metrics.messagesDroppedExpired, 4);
    });

    const hooks = {
      authorizeReceive:
        ({ clientId }: { clientId: string }) =>
        () =>
          !clientId.startsWith('denied'),
    };
    for (const [name, properties, qos] of [
      ['denied', {}, 1],
      ['small', { maximumPacketSize: 100 }, 1],
      ['forgetful', {}, 0],
      ...(disk === 'none' ? [] : ([['unstored', { sessionExpiryInterval: 0 }, 1]] as const)),
    ] as const) {
      test(`a backlog does not go to a ${name} worker, and is not lost`, async () => {
        const { world, worker, send, work } = await workshop({ hooks }, disk);
        const removed = await worker('removed', 'a');
        await send(12, { properties: { contentType: 'x'.repeat(100) } });
        removed.stream.destroy();
        deepEqual(await work(await worker(name, home, properties, qos), 10), []);
        ok(world.brokers.get('a')!.metrics.messagesReassigned <= 20, 'the messages circle');
        deepEqual(await work(await world.lasting(world.keyOn('a', 'removed'))), numbers(12));
      });
    }

    test('a move makes no short queue drop a message', async () => {
      const options = { queueFullPolicy: 'drop-oldest', limits: { queueMessagesMax: 8 } } as const;
      const { world, worker, send, work } = await workshop(options, disk);
      const removed = [await worker('one', 'a'), await worker('two', 'a')];
      await send(20);
      for (const { stream } of removed) stream.destroy();
      const last = await worker('last', home);
      await world.clock.advance(40_000);
      deepEqual(await work(last, 10), numbers(20));
    });
  });
}

test('a local worker gets all messages while it keeps up, and QoS 0 goes round', async () => {
  const { world, boss, worker, send, work } = await workshop();
  const [near, far] = [await worker('near', 'a'), await worker('far', 'b')];
  await world.clock.advance(1000);
  for (const count of [1, 2, 4, 8]) {
    await send(count);
    deepEqual(await textsAt(near), numbers(count));
  }
  // The worker has shown 15 messages a second, and an idle time does not count against it.
  await world.clock.advance(10_000);
  await send(20);
  deepEqual([await textsAt(near), await work(far)], [numbers(16), numbers(20).slice(16)]);
  for (const text of numbers(6)) boss.send(publishOf('jobs', text, { qos: 0 }));
  deepEqual([(await work(near)).length, (await work(far)).length], [3, 3]);
});

test('a busy local worker keeps the messages that it was just given', async () => {
  const { world, worker, send, work } = await workshop();
  const [near, far] = [await worker('near', 'a'), await worker('far', 'b')];
  await world.clock.advance(1000);
  for (const count of [1, 2, 4, 8]) {
    await send(count);
    await textsAt(near);
  }
  await send(16);
  deepEqual([await work(far, 1.5), await textsAt(near)], [[], numbers(16)]);
});

for (const home of ['a', 'b']) {
  for (const syncs of [0, 1, 2, 3]) {
    test(`a crash after ${syncs} syncs of a move to home ${home} loses nothing`, async () => {
      const { world, worker, send, work } = await workshop();
      const removed = await worker('removed', 'a');
      await send(12);
      removed.stream.destroy();
      await world.clock.advance(31_000);
      await worker('other', home);
      for (const engine of world.engines.values()) engine.isAutomatic = false;
      await world.clock.advance(2500);
      equal(world.brokers.get('a')!.metrics.messagesReassigned, 12);
      for (const name of ['a', home, 'a'].slice(0, syncs)) {
        world.engines.get(name)!.sync();
        await world.clock.advance(10);
      }
      for (const [name, engine] of [...world.engines]) {
        // On a full disk, marks overtake entries.
        engine.accepts.writeMarks();
        world.crash(name);
        world.engines.get(name)!.isAutomatic = true;
      }
      await world.heal();
      const other = await world.lasting(world.keyOn(home, 'other'));
      deepEqual([...new Set(await work(other, 35))], numbers(12));
    });
  }
}

test('a member is sent nothing that is moving, unless a full disk holds up the move', async () => {
  const { world, worker, send, work } = await workshop();
  const slow = await worker('slow', 'a');
  await send(12);
  await worker('added', 'a');
  world.engines.get('a')!.isAutomatic = false;
  await world.clock.advance(2000);
  deepEqual(await work(slow), ['0', '1']);
  world.engines.get('a')!.setFull(true);
  deepEqual(await work(slow), numbers(12).slice(2));
});

test('large messages move in small steps, and leave no entry behind', async t => {
  const { world, boss, worker, work } = await workshop();
  const engine = world.engines.get('a')!;
  const [offer, release] = [
    t.mock.method(engine.accepts, 'offer'),
    t.mock.method(engine.accepts, 'release'),
  ];
  (await worker('removed', 'a')).stream.destroy();
  for (const text of numbers(6)) await published(boss, 'jobs', text.padEnd(1_000_000));
  const added = await worker('added', 'a');
  engine.isAutomatic = false;
  await world.clock.advance(2000);
  equal(world.brokers.get('a')!.metrics.messagesReassigned, 5);
  engine.isAutomatic = true;
  engine.sync();
  equal((await work(added)).length, 6);
  deepEqual([offer.mock.callCount(), release.mock.callCount()], [12, 12]);
});
