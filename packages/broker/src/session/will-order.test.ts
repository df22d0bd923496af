import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { SessionQueue } from './session-queue.ts';
import { WillBacklog } from './will-order.ts';

for (const [what, changes, expected] of [
  ['a queue that stays half empty', {}, true],
  ['a queue with half of its messages', { length: 5 }, false],
  ['a queue that would pass half of its bytes', { bytes: 401 }, false],
  ['a queue for which the broker has no room', { hasRoomFor: () => false }, false],
] as const) {
  test(`QoS 0 ${expected ? 'waits' : 'does not wait'} behind a will in ${what}`, () => {
    const queue = {
      length: 4,
      messagesMax: 10,
      bytes: 400,
      bytesMax: 1000,
      hasRoomFor: () => true,
    };
    const backlog = new WillBacklog({ ...queue, ...changes } as unknown as SessionQueue, 1);
    equal(backlog.hasSpareRoom(100), expected);
  });
}
