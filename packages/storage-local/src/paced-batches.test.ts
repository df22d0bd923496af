/** Which writes wait for the pace of batches, and which end that wait. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Clock, systemClock } from '@godwit/runtime';
import { SeededRandom, VirtualClock } from '@godwit/testkit';
import { DataDirectory } from './data-directory.ts';
import { SimulatedDisk } from './disk/simulated-disk.ts';
import { LocalEngine } from './local-engine.ts';

const paceMs = 20;
const entry = new Uint8Array(100);

async function startOn(clock: Clock): Promise<{ engine: LocalEngine; disk: SimulatedDisk }> {
  const disk = new SimulatedDisk({ random: new SeededRandom(1), clock });
  const data = await DataDirectory.open(disk);
  const engine = new LocalEngine({ clock, data, paceMs, limits: { segmentBytes: 65_536 } });
  await engine.start();
  await engine.accepts.load({ entry: () => 0, mark: () => {} });
  return { engine, disk };
}

function offerPaced({ accepts }: LocalEngine, count = 1): void {
  for (; count > 0; count -= 1) accepts.offer(entry, 0, entry.length, 1, false, false, true);
}

/** An engine whose first batch had `count` entries with `canPace`, and has just ended. */
async function afterBatchOf(count: number) {
  const clock = new VirtualClock();
  const [started] = await Promise.all([startOn(clock), clock.advance(1000)]);
  const world = { ...started, clock, accepted: 0 };
  world.engine.accepts.onAccepted(() => {
    world.accepted += 1;
  });
  offerPaced(world.engine, count);
  await clock.settle();
  assert.equal(world.accepted, 1);
  return world;
}

test('an entry waits only after a batch of three, and only for the rest of the pace', async () => {
  for (const [count, waitMs] of [
    [2, 0],
    [3, paceMs - 5],
  ]) {
    const world = await afterBatchOf(count);
    await world.clock.advance(5);
    offerPaced(world.engine);
    const sinceMs = world.clock.monotonicMs();
    assert.ok(await world.clock.advanceUntil(() => world.accepted === 2, 1000));
    assert.equal(world.clock.monotonicMs() - sinceMs, waitMs);
    assert.equal(world.engine.stats.pacedBatches, waitMs === 0 ? 0 : 1);
  }
});

const writes: Record<string, [(engine: LocalEngine) => unknown, endsWait: boolean]> = {
  'another paced entry': [offerPaced, false],
  'a put that nobody waits for': [({ retained }) => retained.put('a', entry, true), false],
  'a plain entry': [({ accepts }) => accepts.offer(entry, 0, entry.length, 1), true],
  'a put': [({ sessions }) => sessions.put('a', entry), true],
  'a will without a sync interval': [({ wills }) => wills.put('a', entry, false, true), true],
  settle: [({ accepts }) => accepts.settle(() => {}), true],
  skipPace: [({ accepts }) => accepts.skipPace!(), true],
  stop: [engine => engine.stop(1000), true],
};

for (const [name, [write, endsWait]] of Object.entries(writes)) {
  test(`${name} ${endsWait ? 'ends' : 'joins'} the wait for the pace`, async () => {
    const world = await afterBatchOf(5);
    offerPaced(world.engine);
    await world.clock.settle();
    write(world.engine);
    await world.clock.settle();
    assert.equal(world.accepted, endsWait ? 2 : 1);
    await world.clock.advance(paceMs);
    assert.equal(world.accepted, 2);
  });
}

test('a limit shortens the wait of one batch, and never lengthens it', async () => {
  const world = await afterBatchOf(5);
  const { engine, clock } = world;
  for (const [limitsMs, waitMs] of [
    [[4, 9], 4],
    [[], paceMs],
    [[9, 4], 4],
    [[50], paceMs],
  ] as const) {
    const [sinceMs, before] = [clock.monotonicMs(), world.accepted];
    // No entry waits yet, so this limit has no effect.
    engine.accepts.skipPace!(1);
    offerPaced(engine, 5);
    for (const limitMs of limitsMs) engine.accepts.skipPace!(limitMs);
    assert.ok(await clock.advanceUntil(() => world.accepted > before, 1000));
    assert.equal(clock.monotonicMs() - sinceMs, waitMs);
  }
});

test('the pace goes on only while entries arrive late in its waits', async () => {
  for (const arrivalMs of [1, paceMs - 1]) {
    const { engine, clock } = await afterBatchOf(5);
    for (let round = 0; round < 7; round += 1) {
      await clock.advance(arrivalMs);
      offerPaced(engine, 5);
      await clock.advance(paceMs - arrivalMs);
    }
    assert.equal(engine.stats.pacedBatches, arrivalMs === 1 ? 6 : 7);
  }
});

test('an urgent write during a batch hurries the next batch, and no later one', async () => {
  const world = await afterBatchOf(1);
  const { engine, clock } = world;
  const sizes: number[] = [];
  engine.accepts.onAccepted(upTo => {
    if (sizes.push(upTo) === 1) engine.accepts.offer(entry, 0, entry.length, 1);
    if (sizes.length < 3) offerPaced(engine);
  });
  offerPaced(engine, 5);
  await clock.settle();
  assert.equal(sizes.length, 2);
  await clock.advance(paceMs);
  assert.equal(sizes.length, 3);
  engine.accepts.skipPace!();
  offerPaced(engine);
  await clock.settle();
  assert.equal(sizes.length, 3);
});

test('a killed engine does not wait for the pace, and acknowledges nothing more', async () => {
  const world = await afterBatchOf(5);
  offerPaced(world.engine);
  let isClosed = false;
  void world.engine.kill().then(() => {
    isClosed = true;
  });
  await world.clock.settle();
  assert.deepEqual([isClosed, world.accepted], [true, 1]);
});

test("a program's fake timers hold back no batch", async t => {
  const { engine } = await startOn(systemClock);
  t.mock.timers.enable();
  while (engine.stats.pacedBatches === 0) {
    await new Promise(accepted => {
      engine.accepts.onAccepted(accepted);
      offerPaced(engine, 5);
    });
  }
  t.mock.timers.reset();
  await engine.stop(60_000);
});
