/** Simulations with unruly hooks, and the proof that their checks find deliberate faults. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type SimulateHooksOptions, simulateHooks } from '../src/simulate-hooks.ts';

const steps = 200;
const seeds = 30;

test(`unruly hooks do no harm in ${seeds} seeds`, async () => {
  for (let seed = 1; seed <= seeds; seed += 1) {
    const { faults } = await simulateHooks({ seed, steps });
    assert.deepEqual(faults, [], `npm run simulate -- --hooks --seed ${seed} --steps ${steps}`);
  }
});

test('the same seed gives the same run', async () => {
  assert.deepEqual(
    await simulateHooks({ seed: 7, steps }),
    await simulateHooks({ seed: 7, steps }),
  );
});

/** Deliberate faults, by the finding that each must cause. */
const mutants: Readonly<Record<string, SimulateHooksOptions['fault']>> = {
  'forbidden and delivered': hooks => {
    const reused = {};
    return {
      ...hooks,
      authorizePublish: (client, request) =>
        hooks.authorizePublish!(client, Object.assign(reused, request)),
    };
  },
  'acknowledged and lost': hooks => ({
    ...hooks,
    authorizePublish: (client, request) =>
      Promise.resolve(hooks.authorizePublish!(client, request)).catch(() => false),
  }),
  'never reported': hooks => ({
    ...hooks,
    onPublish: (client, message) => void hooks.onPublish!(client, message),
  }),
};

for (const [finding, fault] of Object.entries(mutants)) {
  test(`the checks find a deliberate fault: ${finding}`, async () => {
    for (let seed = 1; seed <= seeds; seed += 1) {
      const { faults } = await simulateHooks({ seed, steps, fault });
      if (faults.some(found => found.startsWith(finding))) return;
    }
    assert.fail(`not within ${seeds} seeds`);
  });
}
