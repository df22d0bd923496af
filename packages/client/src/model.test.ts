/** A few seeds of each fate; the integration tests have them all. */
import { test } from 'node:test';
import { fates, tryModel } from './testing/model.ts';

for (const [name, fate] of Object.entries(fates)) {
  test(name, async () => {
    for (let seed = 1; seed <= 2; seed += 1) await tryModel(seed, fate);
  });
}
