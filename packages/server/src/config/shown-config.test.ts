import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { defaultConfig } from './config.ts';
import { shownConfig, shownValue } from './shown-config.ts';

test('a token in a NATS URL is hidden, and a user name is not', () => {
  const shown = (url: string) => shownValue(url, 'remotes.a.url');
  equal(shown('nats://s3cret@host:4222'), 'nats://(hidden)@host:4222');
  equal(shown('nats://anna:s3cret@host'), 'nats://anna:(hidden)@host');
  equal(shown('postgres://anna@host/db'), 'postgres://anna@host/db');
});

test('a queue is shown with the times and attempts that are in force', () => {
  const queues = [
    { name: 'plain', filter: 'a' },
    { name: 'quick', filter: 'b', ackSeconds: 5, attemptsMax: 2 },
  ];
  const shown = shownConfig({ ...defaultConfig, queues }).queues;
  deepEqual(
    shown?.map(one => [one.ackSeconds, one.workSecondsMax, one.attemptsMax]),
    [
      [60, 3600, 5],
      [5, 5, 2],
    ],
  );
});
