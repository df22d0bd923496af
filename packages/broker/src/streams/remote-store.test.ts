import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { UserProperty } from '@godwit/protocol';
import { answer, asked, fedAt } from '../testing/feed-clients.ts';
import { numbers, published, textsAt } from '../testing/mesh-clients.ts';
import { meshWorld } from '../testing/mesh-world.ts';

const broker = {
  streams: [{ name: 'readings', filter: 'site/#' }],
  queues: [{ name: 'jobs', filter: 'jobs/#', inflightMax: 1 }],
};

test('readers on all homes see one order, also through a crash of the stream store', async () => {
  const world = await meshWorld(['0', '1', '2'], { broker });
  const writers = [
    await world.connected(world.keyOn('1', 'w')),
    await world.connected(world.keyOn('2', 'w')),
  ];
  for (const i of numbers(6)) await published(writers[Number(i) % 2], 'site/a', i);
  const readers = [
    await world.connected(world.keyOn('1', 'r')),
    await world.connected(world.keyOn('0', 'r')),
  ];
  for (const reader of readers) await asked(reader, '$stream/readings@earliest');
  const seen = await textsAt(readers[0]);
  assert.deepEqual([seen.toSorted(), await textsAt(readers[1])], [numbers(6), seen]);
  await world.clock.advance(20_000);
  assert.equal(world.brokers.get('0')!.streams.list()[0].readers, 2);
  world.crash('0');
  const late = await world.connected(world.keyOn('2', 'r'));
  assert.equal(await asked(late, '$stream/readings'), 1);
  assert.equal(await published(writers[0], 'site/a', 'meanwhile'), 0);
  await world.heal();
  await world.clock.advance(1000);
  assert.deepEqual(
    [await textsAt(readers[0]), await textsAt(late)],
    [['meanwhile'], ['meanwhile']],
  );
});

test('the end "now" includes what another home has acknowledged', async () => {
  for (const [writerHome, readerHome] of ['11', '12', '10']) {
    const world = await meshWorld(['0', '1', '2'], { broker });
    const writer = await world.connected(world.keyOn(writerHome, 'w'));
    const reader = await world.connected(world.keyOn(readerHome, 'r'));
    const first = world.engines.get('0')!;
    first.isAutomatic = false;
    assert.equal(await published(writer, 'site/a', 'acknowledged'), 0);
    world.clock.after(50, () => {
      first.isAutomatic = true;
      first.sync();
    });
    const properties: UserProperty[] = [
      ['stream-last-values', 'now'],
      ['stream-until', 'now'],
    ];
    assert.equal(await asked(reader, '$stream/readings', { properties }), 1);
    await world.clock.advance(100);
    assert.equal((await textsAt(reader))[0], 'acknowledged');
  }
});

test('the jobs of a lost home return, and a success outlasts a crash of the stream store', async () => {
  const world = await meshWorld(['0', '1', '2'], { broker });
  const [a, b] = [
    await world.connected(world.keyOn('1', 'a')),
    await world.connected(world.keyOn('2', 'b')),
  ];
  await asked(a, '$queue/jobs');
  await published(b, 'jobs/a', 'job');
  assert.equal((await fedAt(a))[0].attempt, '1');
  await asked(b, '$queue/jobs');
  world.crash('1');
  await world.clock.advance(2500);
  const [job] = await fedAt(b);
  assert.equal(job.attempt, '1');
  world.crash('0');
  answer(b, job);
  await world.heal();
  await world.clock.advance(1000);
  await published(b, 'jobs/a', 'next');
  assert.deepEqual(await textsAt(b), ['next']);
  assert.equal(world.brokers.get('0')!.queues.list()[0].waitingMessages, 0);
});

test('a stored reader keeps its place when its session moves to another home', async () => {
  const world = await meshWorld(['0'], { broker });
  const clientIds = numbers(6).map(i => `reader${i}`);
  const writer = await world.connected('writer');
  await published(writer, 'site/a', 'before');
  for (const clientId of clientIds) {
    const reader = await world.lasting(clientId);
    await asked(reader, '$stream/readings@earliest');
    assert.deepEqual(await textsAt(reader), ['before']);
  }
  await world.resize(['0', '1']);
  assert.ok(world.brokers.get('1')!.metrics.subscriptions > 0);
  await published(await world.connected('writer'), 'site/a', 'after');
  for (const clientId of clientIds) {
    assert.deepEqual(await textsAt(await world.lasting(clientId)), ['after']);
  }
});

test('the readers of a home that has crashed count no more', async () => {
  const world = await meshWorld(['0', '1', '2'], { broker });
  await asked(await world.connected(world.keyOn('1', 'r')), '$stream/readings');
  const readersAfter = async (ms: number): Promise<number> => {
    await world.clock.advance(ms);
    return world.brokers.get('0')!.streams.list()[0].readers;
  };
  assert.equal(await readersAfter(5000), 1);
  world.crash('1');
  assert.equal(await readersAfter(5000), 0);
});
