import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { adminBench } from '../testing/admin-bench.ts';
import { alarmsOf } from './alarms.ts';

test("the alarm for paused publishers leaves out the pauses for a tenant's rate", async t => {
  const { system } = await adminBench(t);
  const countsWith = (publishersPausedTenant: number) => {
    const samples = [{ bounds: { publishersPaused: 5, publishersPausedTenant } }];
    return alarmsOf(system, { samples } as never)
      .filter(({ code }) => code === 'limit-hit')
      .map(({ facts }) => [facts?.counter, facts?.count]);
  };
  deepEqual([countsWith(3), countsWith(5)], [[['publishersPaused', 2]], []]);
});

test('the alarm for pauses points at the traffic, since a pause is no refusal', async t => {
  const { system } = await adminBench(t);
  const samples = [{ bounds: { publishersPaused: 5, publishesRefusedRate: 5 } }];
  const commands = alarmsOf(system, { samples } as never)
    .filter(({ code }) => code === 'limit-hit')
    .map(({ name, nextStep }) => [name, /godwit ctl (\w+)/.exec(nextStep!)![1]]);
  deepEqual(Object.fromEntries(commands), {
    publishersPaused: 'traffic',
    publishesRefusedRate: 'refused',
  });
});
