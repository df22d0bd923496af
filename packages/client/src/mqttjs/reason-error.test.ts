import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MqttError, PublishError, SubscribeError } from '../errors.ts';
import { ErrorWithReasonCode, isPlainEnd, toMqttJsError } from './reason-error.ts';

test('a refusal has the code of the server, in the words of its version', () => {
  const refused = new MqttError('connect-refused', undefined, { reasonCode: 0x87 });
  const error = toMqttJsError(refused, 4);
  assert.ok(error instanceof ErrorWithReasonCode);
  assert.equal(error.code, 5);
  assert.equal(error.message, 'Connection refused: Not authorized');
  assert.equal(error.cause, refused);
  const codeOf = (failure: MqttError, version: number): unknown =>
    (toMqttJsError(failure, version) as { code?: unknown }).code;
  assert.equal(codeOf(refused, 5), 0x87);
  assert.equal(codeOf(new MqttError('connect-refused', '', { reasonCode: 0x86 }), 3), 4);
  assert.equal(codeOf(new SubscribeError(new Map([['a', 0x80]])), 4), 0x80);
  assert.equal(codeOf(new PublishError('publish-refused', 'no', { reasonCode: 0x97 }), 5), 0x97);
});

test('an error of the system is told as it is', () => {
  const cause = Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
  assert.equal(toMqttJsError(new MqttError('connect-failed', 'a:1', { cause }), 4), cause);
  const closed = new MqttError('closed');
  assert.equal(toMqttJsError(closed, 4), closed);
});

test("a connection's end is an error when the system has a code for it", () => {
  const reset = Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' });
  const ofPage = new Error('the WebSocket broke off');
  for (const [cause, isPlain] of [
    [undefined, true],
    [null, true],
    [ofPage, true],
    [reset, false],
  ] as const) {
    assert.equal(isPlainEnd(new MqttError('connection-lost', undefined, { cause })), isPlain);
    assert.equal(isPlainEnd(new MqttError('connect-failed', undefined, { cause })), isPlain);
  }
  assert.equal(isPlainEnd(new MqttError('keep-alive-timeout')), false);
});
