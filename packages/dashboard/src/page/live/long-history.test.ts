import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { LongHistory } from './long-history.ts';

test('a gap interrupts the line and the marks, and neighbours with the same alarms are one mark', () => {
  const history = new LongHistory();
  const step = (seconds: number, ...alarms: string[]) =>
    ({
      atMs: 1000 * seconds,
      values: [seconds],
      severity: alarms.length > 0 ? 'warning' : null,
      alarms,
    }) as const;
  const items = [step(0), step(1, 'a'), step(2, 'a'), step(3, 'b'), step(7, 'b')];
  for (const _ of ['load', 'refresh']) history.set({ stepMs: 1000, series: ['sent'], items });
  deepEqual(
    [history.times, history.series('sent')],
    [
      [0, 1, 2, 3, 6, 7],
      [0, 1, 2, 3, null, 7],
    ],
  );
  deepEqual(
    history.marks.map(({ from, to, text }) => [from, to, text]),
    [
      [1, 3, 'a'],
      [3, 4, 'b'],
      [7, 8, 'b'],
    ],
  );
});
