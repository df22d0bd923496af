import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Clock, systemClock } from './clock.ts';
import { waitAtMost } from './wait-at-most.ts';

test('a wait ends with its work or at its deadline, and leaves no timer', async () => {
  const timers = new Map<number, () => void>();
  const clock: Clock = {
    ...systemClock,
    after(delayMs, call) {
      timers.set(delayMs, call);
      return { cancel: () => void timers.delete(delayMs) };
    },
  };
  const endless = waitAtMost(clock, 10, new Promise(() => {}));
  await waitAtMost(clock, 20, Promise.resolve());
  await assert.rejects(waitAtMost(clock, 30, Promise.reject(new Error('broken'))), /broken/);
  assert.deepEqual([...timers.keys()], [10]);
  timers.get(10)!();
  await endless;
});
