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

test("a cluster's node takes over a running home, and a crashed home from a preloaded copy", async () => {
  const expected = [/takeover, the old/, /preload\n(?:(?!.*boot$).*\n)*?.*ready$/m];
  let trace = '';
  const print = (line: string): void => {
    trace += `${line}\n`;
  };
  for (let seed = 1; !expected.every(event => event.test(trace)); seed += 1) {
    assert(seed <= 30, 'not within 30 seeds');
    const { faults } = await simulate({ seed, steps, switches: ['takeovers', 'crashes'], print });
    assert.deepEqual(faults, [], `seed ${seed}`);
  }
});
