import assert from 'node:assert/strict';
import { test } from 'node:test';
import { published } from '../testing/mesh-clients.ts';
import { type MeshWorld, meshWorld } from '../testing/mesh-world.ts';

const broker = {
  readers: { all: { filters: ['site/#'] } },
  streams: [{ name: 'readings', filter: 'site/#' }],
};

test('readers get the time at which another home accepted a message, and a stream keeps its order', async () => {
  const world = await meshWorld(['0', '1', '2'], { broker });
  world.crash('0');
  const timesMs: number[] = [];
  for (const home of ['2', '1', '2', '1']) {
    timesMs.push(world.clock.wallMs());
    await published(await world.connected(world.keyOn(home, 'w')), 'site/a', home);
    await world.clock.advance(5000);
  }
  world.crash('1');
  for (const run of ['first run', 'after a crash']) {
    await world.heal();
    await world.clock.advance(1000);
    const first = world.brokers.get('0')!;
    const read = [...(await first.reader('all').read(10, 1000))!.timesMs];
    assert.deepEqual(read.toSorted(), timesMs, run);
    const [{ items }] = await Promise.all([
      first.streams.history('readings'),
      world.clock.advance(100),
    ]);
    assert.deepEqual(
      items.toSorted((a, b) => a.offset - b.offset).map(({ atMs }) => atMs),
      read.map((_, at) => Math.max(...read.slice(0, at + 1))),
      run,
    );
    world.crash('0');
  }
});

const dayMs = 86_400_000;
/** The ways to hold a message up between its home and the readers' home. */
const holdUps: Record<string, (world: MeshWorld) => void> = {
  'a broken link': world => world.isolate('0'),
  'a stalled link': world => world.silence(),
  'a full disk': world => world.engines.get('0')!.setFull(true),
};

for (const [holdUp, jumpMs, homes] of [
  ['a broken link', dayMs, ['0', '1']],
  ['a broken link', -dayMs, ['0', '1']],
  ['a broken link', dayMs, ['1']],
  ['a stalled link', dayMs, ['0', '1']],
  ['a full disk', dayMs, ['0', '1']],
] as const) {
  test(`messages keep their age behind ${holdUp} when the date of homes ${homes} jumps by ${jumpMs} ms`, async () => {
    const world = await meshWorld(['0', '1'], { broker });
    const publisher = await world.connected(world.keyOn('1', 'w'));
    holdUps[holdUp](world);
    const timesMs: number[] = [];
    for (const text of ['before', 'after']) {
      timesMs.push(world.clock.wallMs());
      await published(publisher, 'site/a', text);
      await world.clock.advance(300);
      for (const home of homes) world.dateErrorsMs.set(home, jumpMs);
    }
    world.endSilence();
    world.engines.get('0')!.setFull(false);
    await world.heal();
    await world.clock.advance(2000);
    const batch = await world.brokers.get('0')!.reader('all').read(10, 1000);
    const errorsMs = timesMs.map(
      (ms, at) => batch!.timesMs[at] - ms - (world.dateErrorsMs.get('0') ?? 0),
    );
    // A link measures its delay with a small allowance for drift.
    assert.ok(
      errorsMs.every(ms => Math.abs(ms) <= 5),
      `${errorsMs}`,
    );
  });
}
