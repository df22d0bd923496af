import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { World } from '../testing/world.ts';

test('a backlog that was stored one by one is read in few large pieces', async () => {
  const world = new World({ segmentBytes: 256 * 1024 });
  const { accept } = await world.start();
  for (let n = 0; n < 200; n += 1) await accept(new Uint8Array(1000).fill(n));
  await world.crash();
  const { engine, found } = await world.start();
  for (const [at, bytes] of found) deepEqual(await engine.accepts.read(at), bytes);
  const { diskReads } = engine.stats;
  ok(found.size === 200 && diskReads > 0 && diskReads < 10, `${diskReads} reads`);
});
