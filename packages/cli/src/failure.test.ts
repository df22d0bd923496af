import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { MqttError } from '@godwit/client';
import { failureText } from './failure.ts';

test('a failure names its cause once', () => {
  const cause = new Error('reserved flags');
  for (const detail of ['reserved flags', 'a bad packet']) {
    const text = failureText(new MqttError('protocol-error', detail, { cause }));
    equal(text.match(/reserved flags/g)?.length, 1, text);
  }
});
