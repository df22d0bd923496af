/** A held QoS 0 message is checked again when it leaves, and always gives its memory back. */
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { encodeMessage } from '../message/encode-message.ts';
import type { Message } from '../message/message.ts';
import { OfferOutcome } from './outcome.ts';
import { QueuedRetained } from './queued-retained.ts';
import { RetainedBacklog } from './retained-backlog.ts';

function messageOf(topic: string, retain = true): Message {
  const properties = { messageExpiryInterval: 1 };
  const message = encodeMessage(
    { topic, payload: Buffer.alloc(10_000), qos: 0, retain, properties },
    '',
  );
  message.startExpiry(1);
  return message;
}

/** A session with retained messages on `a` and `b` in its queue, and a held message behind each. */
function holding() {
  const state = { nowMs: 1, isAllowed: true, fits: true };
  const events: unknown[] = [];
  const session = {
    queue: { added: 0, length: 0 },
    outlet: {
      isFull: false,
      publish: ({ topic }: Message) => state.fits && events.push(topic) > 0,
    },
    context: {
      clock: { steadyMs: () => state.nowMs },
      metrics: { messagesDroppedExpired: 0 },
      limits: { outboundBytesMax: 2 ** 20 },
      memory: { bytes: 64 * 25_000 },
    },
    mayReceive: () => state.isAllowed,
    dropped: (_: Message, outcome: OfferOutcome) => events.push(outcome),
    recordDrop: (cause: string) => events.push(cause),
  };
  const all = new QueuedRetained();
  const backlog = new RetainedBacklog(session as never, all);
  const hold = (topic: string, retain = true) =>
    backlog.hold(messageOf(topic, retain), retain, null);
  for (const topic of 'ab') {
    session.queue.added += 1;
    session.queue.length += 1;
    backlog.add(messageOf(topic), 0);
    equal(hold(topic), true);
  }
  const leave = (count: number) => {
    session.queue.length -= count;
    backlog.sendDue();
  };
  return { state, events, session, all, backlog, hold, leave };
}

for (const [title, change, outcome] of [
  ['has expired', { nowMs: 5000 }, 'expired'],
  ['is no longer allowed', { isAllowed: false }, OfferOutcome.unauthorized],
  ['is too large for its client', { fits: false }, OfferOutcome.tooLarge],
] as const) {
  test(`a held message that ${title} is dropped and counted`, () => {
    const { state, events, session, all, backlog, leave } = holding();
    leave(1);
    Object.assign(state, change);
    leave(1);
    deepEqual([events, all.heldBytes, backlog.isHolding], [['a', outcome], 0, false]);
    equal(session.context.metrics.messagesDroppedExpired, outcome === 'expired' ? 1 : 0);
  });
}

test('a message waits only while its own topic has a held or queued one', () => {
  const { hold, leave } = holding();
  leave(1);
  deepEqual([hold('a', false), hold('b', false)], [false, true]);
  leave(1);
  equal(hold('b'), false);
});

test('at the bound of all sessions the oldest is sent early, or dropped if its client is slow', () => {
  const { events, session, hold } = holding();
  hold('b');
  session.outlet.isFull = true;
  hold('a');
  deepEqual(events, ['a', OfferOutcome.slowClient]);
});

test('a message that can never fit is sent at once, behind the held ones', () => {
  const { events, session, hold } = holding();
  session.context.memory.bytes = 0;
  deepEqual([hold('a'), events], [false, ['a', 'b']]);
});

test('cleared messages are counted as dropped, and not sent', () => {
  const { events, all, backlog, leave } = holding();
  backlog.clear();
  leave(2);
  deepEqual([events, all.heldBytes], [Array(2).fill(OfferOutcome.slowClient), 0]);
});
