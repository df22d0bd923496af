import assert from 'node:assert/strict';
import { test } from 'node:test';
import { World } from '../testing/world.ts';

test('deleted segments are no longer counted', async () => {
  const world = new World();
  const { engine, accept } = await world.start();
  for (let n = 0; n < 50; n += 1) engine.accepts.release(await accept(new Uint8Array(4096)));
  // A clean stop deletes the spare files, which are not counted.
  await engine.stop(1000);
  const files = (await world.disk.list()).filter(name => name.endsWith('.log'));
  assert.ok(!files.includes('accept-00000001.log'));
  assert.equal(engine.stats.segments, files.length);
});
