import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { WorstAlarm } from './worst-alarm.ts';

test('the status line has the worst alarm, and changes at most every five seconds', () => {
  const mild = { name: 'disk', severity: 'warning', message: 'almost full' } as const;
  const grave = { name: 'storage', severity: 'critical', message: 'full' } as const;
  const lines: unknown[] = [];
  const worst = new WorstAlarm();
  worst.onChange = line => lines.push(line);
  for (const [at, alarms] of [[], [mild], [], [mild], [mild, grave], [], []].entries())
    worst.update(alarms, at * 2500);
  deepEqual(lines, ['warning: almost full', 'critical (one of 2 alarms): full', undefined]);
});
