/** Simulates clusters of many homes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulate } from '@godwit/simulator';
import { isLongRun, repeats } from '@godwit/testkit/internal';
import { plainFaults as switches } from '../src/swarm.ts';
import { SimulatorThread } from './simulator-thread.ts';

const steps = 150;

for (const [homes, seeds] of [[6, repeats(1, 3)], ...(isLongRun ? [[12, 1]] : [])]) {
  test(`nothing is wrong with ${homes} homes in ${seeds} seeds`, async () => {
    await using thread = new SimulatorThread();
    for (let seed = 1; seed <= seeds; seed += 1) {
      const faults = await thread.faultsOf({ seed, steps, homes, switches });
      const command = `npm run simulate -- --homes ${homes} --seed ${seed} --steps ${steps} --only ${switches}`;
      assert.deepEqual(faults, [], command);
    }
  });
}

for (const more of [['slow-readers'], ['strict-order']]) {
  const all = [...switches, 'order', 'own-calendars', ...more];
  test(`three homes keep one order with ${all}`, async () => {
    await using thread = new SimulatorThread();
    for (let seed = 10; seed < 10 + repeats(1, 5); seed += 1) {
      const faults = await thread.faultsOf({ seed, steps, homes: 3, switches: all });
      const command = `npm run simulate -- --homes 3 --seed ${seed} --steps ${steps} --only ${all}`;
      assert.deepEqual(faults, [], command);
    }
  });
}

// In the first seed, a home leaves while its part of the flow has a backlog.
test('a flow on every home and a balanced group lose nothing when homes come and go', async () => {
  await using thread = new SimulatorThread();
  const all = ['flows', 'every-home', 'balanced', 'crashes'];
  for (let seed = 1; seed <= repeats(1, 20); seed += 1) {
    const faults = await thread.faultsOf({ seed, steps, homes: 3, switches: all });
    const command = `npm run simulate -- --homes 3 --seed ${seed} --steps ${steps} --only ${all}`;
    assert.deepEqual(faults, [], command);
  }
});

test('the same seed gives the same run of a cluster', async () => {
  const options = { seed: 14, steps };
  assert.deepEqual(await simulate(options), await simulate(options));
});
