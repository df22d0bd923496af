import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { isOpen, isUnsteady, withoutRepeats } from './comfort.ts';

const once = { clients: 1, count: 1, firstAtMs: 0, lastAtMs: 0, isLowerBound: false };
const causeOf = (cause: string, isSolved = false) =>
  ({ ...once, isSolved, latest: { cause } }) as never;

test('a cause is open for 15 minutes, unless it is solved or an administrator meant it', () => {
  deepEqual(
    [
      isOpen(once, 899_000),
      isOpen(once, 900_000),
      isOpen(causeOf('banned', true), 0),
      isOpen(causeOf('administrator'), 0),
    ],
    [true, false, false, false],
  );
});

test('lost connections are a problem if they repeat, or hit ten clients', () => {
  deepEqual(
    [
      [1, 2],
      [9, 9],
      [10, 10],
    ].map(([clients, count]) => isUnsteady({ ...once, clients, count })),
    [true, false, true],
  );
});

test('an alarm that only counts an open cause gets no line of its own', () => {
  const alarms = ['messagesDroppedQueueFull', 'connectTimeouts', 'flow'].map(
    name => ({ name, severity: 'warning', message: '' }) as const,
  );
  deepEqual(withoutRepeats(alarms, [causeOf('queue_full')]), alarms.slice(1));
});
