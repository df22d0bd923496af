/** The client's promises, with many seeds of each fate. */
import { test } from 'node:test';
import { fates, tryModel } from '../src/testing/model.ts';

for (const [name, fate] of Object.entries(fates)) {
  test(name, async () => {
    for (let seed = 1; seed <= 100; seed += 1) await tryModel(seed, fate);
  });
}
