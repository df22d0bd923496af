import { match } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType, type QoS } from '@godwit/protocol';
import { Ledger } from './ledger.ts';
import { OutboundCheck } from './outbound-check.ts';
import { never } from './published.ts';
import { SessionModel } from './session-model.ts';
import { SubscriptionModel } from './subscription-model.ts';

/** A retained message enters at event 10, and another write to its topic is certain at event 30. */
const usual = {
  hasHops: true,
  isRetained: true,
  filter: 'a',
  subscribedAt: 1,
  goneAt: never,
  retainHandling: 2 as 0 | 2,
  /** The QoS of each copy that goes out. */
  copies: [2] as QoS[],
  hasRetainFlag: false,
};

function faultsOf(story: typeof usual): string {
  const { subscribedAt: from, retainHandling } = story;
  const ledger = new Ledger(
    () => 0,
    () => {},
    story.hasHops,
  );
  const session = new SessionModel('client', 0, 0, 0);
  const request = { qos: 2, noLocal: false, retainAsPublished: false, identifier: 0 } as const;
  const subscription = new SubscriptionModel(story.filter, {
    ...request,
    retainHandling,
    from,
    grantedAt: from,
  });
  subscription.goneAt = story.goneAt;
  session.subscriptions.push(subscription);
  ledger.now = 10;
  const packet = {
    topic: 'a',
    payload: Buffer.from('m1'),
    qos: 2,
    retain: story.isRetained,
  } as const;
  const message = ledger.enter(packet, 'author', undefined, false);
  message.doneAt = 11;
  message.origins.add({});
  if (story.isRetained) ledger.retained.add('a', message, 10).overAt = 11;
  ledger.retained.add('a', null, 29).sureAt = 30;
  const check = new OutboundCheck(ledger, session, {
    connection: 1,
    version: 5,
    receiveMaximum: 9,
    openedAt: 0,
    isResumed: false,
  });
  for (const [at, qos] of story.copies.entries())
    check.published(
      {
        ...packet,
        type: PacketType.publish,
        qos,
        packetId: at + 1,
        dup: false,
        retain: story.hasRetainFlag,
      },
      0,
    );
  return ledger.faults.join();
}

const stories: [string, Partial<typeof usual>, RegExp?][] = [
  ['one repeat for another write', { copies: [2, 1] }],
  ['two repeats for one write', { copies: [2, 1, 1] }, /sent 3 times/],
  ['a repeat with QoS 2', { copies: [2, 2] }, /sent 2 times/],
  ['a repeat on a single home', { copies: [2, 1], hasHops: false }, /sent 2 times/],
  [
    'a repeat of a message that is not retained',
    { copies: [2, 1], isRetained: false },
    /sent 2 times/,
  ],
  ['a repeat to a group', { copies: [2, 1], filter: '$share/g/a' }, /sent 2 times/],
  ['a first copy with too low a QoS', { copies: [1] }, /QoS is 1/],
  ['a repeat to a later subscriber', { copies: [1], subscribedAt: 20 }],
  ['a repeat to a client that subscribed during the write', { copies: [1], subscribedAt: 11 }],
  ['a repeat of a replaced value', { copies: [1], subscribedAt: 40 }, /not subscribed/],
  ['a repeat to an earlier subscriber', { copies: [1], goneAt: 5 }, /not subscribed/],
  ['a repeat to another filter', { copies: [1], filter: 'b' }, /not subscribed/],
  ['a stored value with RETAIN', { subscribedAt: 20, retainHandling: 0, hasRetainFlag: true }],
  ['a stored value without RETAIN', { subscribedAt: 20, retainHandling: 0 }, /not subscribed/],
];

for (const [title, story, fault] of stories) {
  test(`the model ${fault ? 'refuses' : 'accepts'} ${title}`, () => {
    match(faultsOf({ ...usual, ...story }), fault ?? /^$/);
  });
}
