import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { draw, undrawnSwitches } from './swarm.ts';

test('seeds draw different switches, but never those of the order', () => {
  const draws = Array.from({ length: 20 }, (_, seed) => draw(seed, 3).switches);
  ok(new Set(draws.map(String)).size > 10);
  deepEqual(
    draws.flat().filter(name => undrawnSwitches.includes(name)),
    [],
  );
});
