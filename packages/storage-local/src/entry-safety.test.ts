/** The engine gives back exactly the entries that it took, after damage, compaction, a stop or a kill. */
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { DataDirectory } from './data-directory.ts';
import { LocalEngine } from './local-engine.ts';
import { SEGMENT_HEADER_BYTES } from './log/log-format.ts';
import { rowsOf } from './testing/rows-of.ts';
import { WatchedDisk } from './testing/watched-disk.ts';
import { World } from './testing/world.ts';

const bytes = Buffer.alloc(1000, 'entry');

for (const [part, offsetIn] of [
  ['header', () => SEGMENT_HEADER_BYTES],
  ['body', (file: Buffer) => file.indexOf(bytes) + 500],
] as const) {
  test(`a read reports a record whose ${part} was damaged after the start`, async () => {
    const world = new World();
    const at = await (await world.start()).accept(bytes);
    await world.crash();
    const { engine } = await world.start();
    const files = (await world.disk.list()).map(name => world.disk.content(name));
    const file = files.find(one => Buffer.from(one).includes(bytes))!;
    file[offsetIn(Buffer.from(file))] ^= 1;
    await rejects(async () => await engine.accepts.read(at), { code: 'corrupt' });
  });
}

test('compaction keeps the live data, and removes a released entry', async () => {
  const world = new World();
  const first = await world.start();
  const [kept, released] = [await first.accept(bytes), await first.accept(bytes)];
  await first.engine.wills.put('a', Buffer.from('1'));
  await world.crash();
  const { engine } = await world.start();
  engine.accepts.release(released);
  await engine.compact();
  await world.clock.settle();
  world.disk.powerCut();
  const next = await world.start();
  deepEqual([[...next.found.keys()], await rowsOf(next.engine.wills)], [[kept], ['a=1']]);
});

for (const [kind, canBuffer] of [
  ['lazy', false],
  ['buffered', true],
] as const) {
  for (const call of ['settle', 'flush', 'stop'] as const) {
    test(`${call} makes a ${kind} entry durable without waiting for the interval`, async () => {
      const world = new World();
      world.syncIntervalMs = 1000;
      const { engine } = await world.start();
      await world.clock.settle();
      let accepted = 0;
      engine.accepts.onAccepted(upTo => {
        accepted = upTo;
      });
      const at = engine.accepts.offer(bytes, 0, bytes.length, 1, true, canBuffer);
      await world.clock.settle();
      equal(accepted, 0);
      if (call === 'stop') void engine.stop(5000);
      else engine.accepts[call]!(() => {});
      await world.clock.settle();
      equal(accepted, at);
      world.disk.powerCut();
      ok((await world.start()).found.has(at));
    });
  }
}

for (const due of ['a flush', 'the write of a buffered entry']) {
  test(`${due} that falls due during a slow write follows that write at once`, async () => {
    const world = new World();
    const { clock } = world;
    const disk = new WatchedDisk(world.disk);
    const data = await DataDirectory.open(disk);
    const engine = new LocalEngine({
      clock,
      data,
      syncIntervalMs: 1000,
      limits: { segmentBytes: 65_536 },
    });
    const { accepts } = engine;
    const accepted: number[] = [];
    accepts.onAccepted(upTo => accepted.push(upTo));
    await engine.start();
    await accepts.load({ entry: () => 1, mark() {} });
    await clock.settle();
    disk.stalled = true;
    const at = accepts.offer(bytes, 0, bytes.length, 1, true);
    await clock.settle();
    const isFlush = due === 'a flush';
    if (isFlush) accepts.flush!();
    else accepts.offer(bytes, 0, bytes.length, 1, true, true);
    await clock.advance(100);
    disk.stalled = false;
    await clock.settle();
    await engine.kill();
    await world.crash();
    deepEqual([accepted, (await world.start()).found.size], isFlush ? [[at], 1] : [[], 2]);
  });
}

test('a stopping engine finishes the writes that it took, and refuses new ones', async () => {
  const world = new World();
  const { engine, accept } = await world.start();
  await Promise.all([
    accept(bytes),
    engine.wills.put('early', Buffer.from('1')),
    engine.stop(5000),
    rejects(accept(bytes)),
    rejects(engine.wills.put('late', bytes), { code: 'closed' }),
    rejects(engine.wills.put('early', null), { code: 'closed' }),
  ]);
  world.disk.powerCut();
  const next = await world.start();
  deepEqual([next.found.size, await rowsOf(next.engine.wills)], [1, ['early=1']]);
});

for (const end of ['stop', 'kill'] as const) {
  test(`a ${end} while the log loads costs no entry, and leaves no file open`, async () => {
    const world = new World();
    const { accept } = await world.start();
    for (let n = 0; n < 40; n += 1) await accept(bytes);
    await world.crash();
    const disk = new WatchedDisk(world.disk);
    const engine = new LocalEngine({ clock: world.clock, data: await DataDirectory.open(disk) });
    await engine.start();
    const loaded = engine.accepts.load({ entry: () => 1, mark() {} });
    await Promise.all([rejects(loaded, { code: 'closed' }), engine[end](5000)]);
    equal(disk.openFiles, 0);
    world.disk.powerCut();
    equal((await world.start()).found.size, 40);
  });
}
