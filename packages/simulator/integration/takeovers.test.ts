/** Takeovers in the simulator. `TAKEOVER_SEEDS` sets how many seeds are tried. */
import { deepEqual, match } from 'node:assert/strict';
import { test } from 'node:test';
import { simulateTakeovers } from '../src/cluster/simulate-takeovers.ts';

test('takeovers lose, repeat and reorder nothing', async () => {
  for (let seed = 1; seed <= Number(process.env.TAKEOVER_SEEDS ?? 40); seed += 1) {
    deepEqual(await simulateTakeovers(seed), [], `seed ${seed}`);
  }
});

const unsafe = /^(lost|twice): /m;
const rules = [
  ['admission', unsafe],
  ['lease', unsafe],
  ['outlast', unsafe],
  ['replicas', /stalled: no node can take over/],
  ['pacing', /stalled: the lease/],
] as const;

for (const [rule, broken] of rules) {
  test(`without the rule "${rule}", one of the same seeds breaks a promise`, async () => {
    let faults = '';
    for (let seed = 1; seed <= 40 && !broken.test(faults); seed += 1) {
      faults = (await simulateTakeovers(seed, rule)).join('\n');
    }
    match(faults, broken);
  });
}
