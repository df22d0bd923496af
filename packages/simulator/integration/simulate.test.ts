/** Runs the regression seeds, and checks that the models detect injected faults. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mutants } from '@godwit/simulator';
import { isLongRun } from '@godwit/testkit/internal';
import { failedOnce } from '../src/failed-once.ts';
import { featureMutants } from '../src/mutants/feature-mutants.ts';
import { plainFaults } from '../src/swarm.ts';
import { SimulatorThread } from './simulator-thread.ts';

const steps = 200;
/** Seeds within which every deliberate fault has to be found. */
const seedsToFind = 100;

test('what failed once does not fail again', async () => {
  await using thread = new SimulatorThread();
  for (const options of failedOnce.filter(one => isLongRun || one.steps <= 400)) {
    const faults = await thread.faultsOf({ switches: plainFaults, ...options });
    assert.deepEqual(faults, [], JSON.stringify(options));
  }
});

const plainMutants = Object.keys(mutants).map(
  name => [name, { switches: plainFaults, finding: '' }] as const,
);

test('the checks see it when', async t => {
  await using thread = new SimulatorThread();
  for (const [mutant, { switches, finding }] of [
    ...plainMutants,
    ...Object.entries(featureMutants),
  ]) {
    await t.test(mutant, async () => {
      for (let seed = 1; seed <= seedsToFind; seed += 1) {
        const faults = await thread.faultsOf({ seed, steps, mutant, switches });
        if (faults.some(found => found.startsWith(finding))) return;
      }
      assert.fail(`not within ${seedsToFind} seeds`);
    });
  }
});
