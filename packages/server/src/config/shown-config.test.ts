import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { shownValue } from './shown-config.ts';

test('a token in a NATS URL is hidden, and a user name is not', () => {
  const shown = (url: string) => shownValue(url, 'remotes.a.url');
  equal(shown('nats://s3cret@host:4222'), 'nats://(hidden)@host:4222');
  equal(shown('nats://anna:s3cret@host'), 'nats://anna:(hidden)@host');
  equal(shown('postgres://anna@host/db'), 'postgres://anna@host/db');
});
