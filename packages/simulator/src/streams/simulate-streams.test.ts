import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mutants } from '../mutants/mutants.ts';
import { simulateStreams } from './simulate-streams.ts';

for (const homes of [1, 3]) {
  test(`streams and queues keep their promises on ${homes} homes`, async () => {
    for (const seed of [1, 2]) {
      assert.deepEqual(
        (await simulateStreams({ seed, steps: 150, homes })).faults,
        [],
        `seed ${seed}`,
      );
    }
  });
}

test('the model of streams and queues notices a disk that does not sync', async () => {
  const fault = mutants['a sync does nothing'];
  for (let seed = 1; seed <= 20; seed += 1) {
    if ((await simulateStreams({ seed, steps: 100, fault })).faults.length > 0) return;
  }
  assert.fail('no seed found the fault');
});
