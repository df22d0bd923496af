import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { extremesOf } from './extremes.ts';

test('both extremes of each step are drawn, in the order in which they happened', () => {
  const { times, values } = extremesOf([
    { min: 1, minAtMs: 2000, max: 90, maxAtMs: 1000 },
    { min: 5, minAtMs: 3000, max: 5, maxAtMs: 3000 },
    { min: -7, minAtMs: 4000, max: 6, maxAtMs: 4000 },
  ]);
  deepEqual(values, [90, 1, 5, -7, 6]);
  deepEqual(times, [1, 2, 3, 4, 4.0001]);
});
