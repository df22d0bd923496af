import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { AlarmTimes } from './alarm-times.ts';

test('an alarm keeps its time while its counts change, and loses it when it ends', () => {
  const times = new AlarmTimes();
  const at = (nowMs: number, ...messages: string[]): number[] =>
    times
      .stamp(
        messages.map(message => ({ name: 'flow', severity: 'warning', message })),
        nowMs,
      )
      .map(({ since }) => Date.parse(since!));
  deepEqual(at(1, 'a drops messages (5 so far)', 'node m-1 is down'), [1, 1]);
  deepEqual(at(2, 'a drops messages (1,200 so far)', 'node m-2 is down'), [1, 2]);
  deepEqual(at(3, 'home 1 is down', 'node m-2 is down'), [3, 2]);
  deepEqual(at(4, 'home 1 is down', 'home 2 is down', 'a drops messages (7 so far)'), [3, 4, 4]);
});
