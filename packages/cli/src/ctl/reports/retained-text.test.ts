import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { spanText, withValue } from './retained-text.ts';

test('a value fits one line, and an unknown age or publisher stays empty', () => {
  for (const [payload, expected] of [
    [Buffer.from('a\n b'), 'a b'],
    [Buffer.of(0xff, 0xd8), '(2 bytes)'],
    [Buffer.alloc(101, 'x'), `${'x'.repeat(100)}…`],
  ] as const) {
    const { age, publisher, value } = withValue({
      topic: 'a',
      qos: 0,
      expiresAtMs: 0,
      setAtSeconds: 0,
      publisher: '',
      payloadBytes: payload.length,
      payloadBase64: payload.toString('base64'),
    });
    deepEqual([age, publisher, value], [null, null, expected]);
  }
  deepEqual([-1, 59, 60, 7200, 86_400].map(spanText), ['0s', '59s', '1min', '2h', '1d']);
});
