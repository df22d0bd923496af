/** Runs a few seeds and checks that each is deterministic. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulate } from './simulate.ts';

/** Enough to connect, publish, crash and come back. */
const steps = 60;

test('the same seed gives the same run', async () => {
  const first = await simulate({ seed: 7, steps });
  const second = await simulate({ seed: 7, steps });
  const other = await simulate({ seed: 8, steps });
  assert.deepEqual(second, first);
  assert.notEqual(other.hash, first.hash);
});

test('nothing is wrong with the first seeds', async () => {
  for (let seed = 1; seed <= 2; seed += 1) {
    const { faults } = await simulate({ seed, steps });
    assert.deepEqual(faults, [], `seed ${seed}, ${steps} steps`);
  }
});
