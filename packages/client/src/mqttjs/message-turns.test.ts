import assert from 'node:assert/strict';
import { test } from 'node:test';
import { backlogMessagesMax, qos0MessagesMax } from '../limits.ts';
import type { InboundMessage } from '../middleware/middleware.ts';
import { MessageTurns } from './message-turns.ts';

function message(qos: 0 | 1, answers: number[] = []): InboundMessage {
  return {
    qos,
    payload: { length: 1 },
    finish: (code: number) => answers.push(code),
  } as unknown as InboundMessage;
}

test('one at a time, acknowledged or refused when it is done with', async () => {
  const answers: number[] = [];
  const done: ((code: number) => void)[] = [];
  const turns = new MessageTurns(
    (_, whenDone) => done.push(whenDone),
    () => {},
  );
  for (let at = 0; at < 2; at += 1) turns.push(message(1, answers));
  assert.equal(done.length, 1);
  assert.deepEqual(answers, []);
  done[0](0x80);
  done[0](0);
  await Promise.resolve();
  assert.equal(done.length, 2);
  done[1](0);
  assert.deepEqual(answers, [0x80, 0]);
});

test('a backlog asks for a pause, and QoS 0 is dropped only at the hard bound', () => {
  let isFull = false;
  const turns = new MessageTurns(
    () => {},
    value => {
      isFull = value;
    },
  );
  const one = message(0);
  for (let at = 0; at <= qos0MessagesMax; at += 1) turns.push(one);
  assert.deepEqual([isFull, turns.dropped], [true, 0]);
  for (let at = qos0MessagesMax; at < backlogMessagesMax + 2; at += 1) turns.push(one);
  assert.equal(turns.dropped, 2);
});
