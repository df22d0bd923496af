import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { AlarmTimes } from '../stats/alarm-times.ts';
import { isSameAlarm } from './alarm-subject.ts';
import { brokerAlarm } from './broker-alarm.ts';

const dead = (queue: string, count: number) => brokerAlarm('queue-dead-letters', { queue, count });
const file = (error: string) => brokerAlarm('file-unusable', { error });

test('an alarm keeps its time while its count changes, and another queue does not inherit that time', () => {
  const times = new AlarmTimes();
  const since = [dead('7', 1), dead('7', 2), dead('8', 2)].map((alarm, nowMs) =>
    Date.parse(times.stamp([alarm], nowMs)[0].since!),
  );
  deepEqual(since, [0, 0, 2]);
});

test('the alarms of two homes are compared by their facts, or by their sentences if a code is missing', () => {
  for (const [other, expected] of [
    [{ ...file('a'), message: 'reworded' }, true],
    [file('b'), false],
    [{ name: 'file', severity: 'warning', message: 'a' }, true],
    [{ name: 'file', severity: 'warning', message: 'b' }, false],
  ] as const)
    equal(isSameAlarm(file('a'), other), expected, other.message);
});
