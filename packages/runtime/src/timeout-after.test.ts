import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Clock, systemClock, type Timer } from './clock.ts';
import { timeoutAfter } from './timeout-after.ts';

/** Starts a timeout of 5 s. `fireAt` runs the pending timer at the given time. */
function started(): { events: string[]; timer: Timer; fireAt(ms: number): void } {
  const events: string[] = [];
  let nowMs = 0;
  let pending = (): void => {};
  const clock: Clock = {
    ...systemClock,
    monotonicMs: () => nowMs,
    after(delayMs, call) {
      events.push(`wait ${delayMs}`);
      pending = call;
      return { cancel: () => void events.push(`cancel ${delayMs}`) };
    },
  };
  const timer = timeoutAfter(clock, 5_000, () => events.push('timeout'));
  const fireAt = (ms: number): void => {
    nowMs = ms;
    pending();
  };
  return { events, timer, fireAt };
}

test('a timeout that fires on time is not extended', () => {
  const { events, fireAt } = started();
  fireAt(5_010);
  assert.deepEqual(events, ['wait 5000', 'timeout']);
});

test('a timeout that fires late is extended only once', () => {
  const { events, fireAt } = started();
  fireAt(60_000);
  fireAt(120_000);
  assert.deepEqual(events, ['wait 5000', 'wait 2000', 'timeout']);
});

test('an extended timeout can be cancelled', () => {
  const { events, fireAt, timer } = started();
  fireAt(60_000);
  timer.cancel();
  assert.deepEqual(events, ['wait 5000', 'wait 2000', 'cancel 2000']);
});
