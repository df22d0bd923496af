/** Runs many more power-cut trials than the unit tests. A failure reports its seed. */

import { suite, test } from 'node:test';
import { repeats } from '@godwit/testkit/internal';
import { powerCutTrial } from '../src/testing/power-cut-trial.ts';

const FIRST = 1;
const SEEDS = repeats(200, 1000);
const GROUP = 200;

suite('power cuts, many seeds', () => {
  for (let first = FIRST; first < FIRST + SEEDS; first += GROUP) {
    test(`seeds ${first} to ${first + GROUP - 1}`, async () => {
      for (let seed = first; seed < first + GROUP; seed += 1) {
        await powerCutTrial(seed).catch(error => {
          throw new Error(`seed ${seed}`, { cause: error });
        });
      }
    });
  }
});
