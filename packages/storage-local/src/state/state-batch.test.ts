import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { World } from '../testing/world.ts';

test('autosave writes only the last value of a key', async () => {
  const world = new World();
  world.autosaveMs = 60_000;
  const { engine } = await world.start();
  await world.clock.settle();
  const bytesBefore = engine.stats.bytesWritten;
  const puts = [1, 2, 3].map(value => engine.retained.put('t', Buffer.alloc(1000, value), true));
  await Promise.all([...puts, world.clock.advance(61_000)]);
  equal(Math.floor((engine.stats.bytesWritten - bytesBefore) / 1000), 1);
  await engine.kill();
  world.disk.powerCut();
  const found: [string, number][] = [];
  for await (const { key, bytes } of (await world.start()).engine.retained.load())
    found.push([key, bytes[0]]);
  deepEqual(found, [['t', 3]]);
});
