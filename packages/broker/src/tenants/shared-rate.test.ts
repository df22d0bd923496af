import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { SharedRate } from './shared-rate.ts';

test('a home asks for the whole rate while it runs short, and else for what it has used', () => {
  const rate = new SharedRate(100, 1000, 0);
  rate.shareWith([100, 100, 100], 0);
  const demands = [10, 60, 0, 0].map((tokens, second) => {
    rate.take(tokens);
    return rate.takeDemand(1000, 1000 * (second + 1));
  });
  deepEqual(demands, [10, 100, 100, 0]);
});
