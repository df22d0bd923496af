import { deepEqual } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { pageClock } from './page-clock.ts';

/** A page whose own timers and whose worker's ticks come only when the test says so. */
function page(t: TestContext) {
  const state = { nowMs: 0, workers: 0, tick: (): void => {} };
  class Worker {
    onmessage = (): void => {};
    constructor() {
      state.workers += 1;
      state.tick = () => this.onmessage();
    }
    terminate(): void {
      state.workers -= 1;
    }
  }
  Object.assign(globalThis, { Worker });
  new Fixture(t).defer(() => Reflect.deleteProperty(globalThis, 'Worker'));
  t.mock.property(
    globalThis,
    'MessageChannel',
    class {
      port1 = {};
    } as never,
  );
  t.mock.method(performance, 'now', () => state.nowMs);
  t.mock.timers.enable({ apis: ['setTimeout'] });
  return state;
}

for (const [events, expectedCalls] of [
  [['timer', 'tick'], 1],
  [['tick', 'timer'], 1],
  [['cancel', 'timer', 'tick'], 0],
] as const) {
  test(`a page's timer is called ${expectedCalls} times after ${events.join(', ')}`, t => {
    const state = page(t);
    const call = t.mock.fn();
    const { cancel } = pageClock().after(100, call);
    state.tick();
    deepEqual([call.mock.callCount(), state.workers], [0, 1]);
    state.nowMs = 101;
    const acts = { cancel, tick: state.tick, timer: () => t.mock.timers.tick(101) };
    for (const event of events) acts[event]();
    deepEqual([call.mock.callCount(), state.workers], [expectedCalls, 0]);
  });
}
