import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { ReasonCode } from '@godwit/protocol';
import type { ReaderOptions } from '../../reader/reader.ts';
import { setHomes } from '../../shares/share-map.ts';
import { published, textsAt } from '../../testing/mesh-clients.ts';
import { meshWorld } from '../../testing/mesh-world.ts';
import { publishOf, subscribe } from '../../testing/test-broker.ts';

/** Home a has the first part of the reader `rows`, home b another part, and home c none. */
async function divided(first: Partial<ReaderOptions> = {}) {
  const world = await meshWorld(['a', 'b', 'c']);
  const set = async (home: string, name: string, options: Partial<ReaderOptions>) => {
    const reader = await world.brokers
      .get(home)!
      .readers.set(name, { filters: ['t/#'], ...options });
    await world.clock.advance(100);
    return reader;
  };
  const parts = [
    await set('a', 'rows', { part: 'first', ...first }),
    await set('b', 'rows', { part: 'other' }),
  ];
  const [a, b, c] = await Promise.all(
    ['a', 'b', 'c'].map(home => world.connected(world.keyOn(home, 'p'))),
  );
  const waiting = async () => {
    await world.clock.advance(100);
    return parts.map(({ stats }) => stats.waitingMessages);
  };
  return { world, set, parts, a, b, c, waiting };
}

for (const [qos, retain] of [
  [0, false],
  [0, true],
  [1, false],
  [1, true],
] as const) {
  for (const part of ['first', undefined] as const) {
    test(`one part gets a message that crosses anyway: QoS ${qos}, retain ${retain}, ${part}`, async () => {
      const { world, set, parts, a, b, c, waiting } = await divided({ part });
      parts.push(await set('a', 'whole', {}));
      const subscriber = await world.connected(world.keyOn('b', 's'));
      await subscribe(subscriber, 't/#');
      for (const [at, client] of [a, b, c].entries())
        client.send(publishOf(`t/${at}`, 'x', { qos, retain }));
      deepEqual(await waiting(), [2, 1, 3]);
      equal((await textsAt(subscriber)).length, 3);
    });
  }
}

test('a message crosses only if no part on its own home takes it', async () => {
  const { world, set, a, b, c, waiting } = await divided();
  const crossed = () =>
    Array.from(world.brokers.values(), ({ mesh }) =>
      mesh!.status().peers.reduce((sum, peer) => sum + peer.messagesSent, 0),
    );
  for (const client of [a, b, c]) await published(client, 't/1', 'x');
  deepEqual(
    [await waiting(), crossed()],
    [
      [2, 1],
      [0, 0, 1],
    ],
  );
  await set('b', 'rows', { part: 'other', filters: ['t/2'] });
  await set('b', 'unrelated', { part: 'other' });
  await published(b, 't/1', 'x');
  deepEqual(
    [await waiting(), crossed()],
    [
      [3, 1],
      [0, 1, 1],
    ],
  );
  await world.brokers.get('a')!.readers.remove('rows');
  await world.clock.advance(100);
  await published(c, 't/1', 'x');
  deepEqual(crossed(), [0, 1, 1]);
});

test('messages that were kept for an unreachable home reach one part', async () => {
  const { world, a, b, c, waiting } = await divided();
  world.isolate('a');
  await world.clock.advance(5000);
  for (const client of [a, b, c]) await published(client, 't/1', 'x');
  await world.heal();
  deepEqual(await waiting(), [2, 1]);
});

test('a full first part refuses only the publishers that depend on it', async () => {
  const { parts, b, c, waiting } = await divided({ bytesMax: 100, whenFull: 'refuse' });
  const text = 'x'.repeat(90);
  for (const topic of ['t/1', 't/2']) await published(c, topic, text);
  await waiting();
  deepEqual(
    [await published(b, 't/1', text), await published(c, 't/1', text)],
    [0, ReasonCode.quotaExceeded],
  );
  parts[0].done(2);
  await waiting();
  equal(await published(c, 't/1', text), 0);
});

test('a home that must stay gives away its shares, and leaves later', async () => {
  let mustStay = true;
  const world = await meshWorld(['a', 'b'], { mesh: { mustStay: () => mustStay } });
  await setHomes(world.store, ['a']);
  await world.clock.advance(20_000);
  deepEqual([world.map.homes, world.brokers.get('b')!.mesh!.status().shares], [['a', 'b'], 0]);
  mustStay = false;
  await world.heal();
  deepEqual(world.map.homes, ['a']);
});
