/**
 * Gives one message to everybody that is to have it: at once to those for whom nothing has to be
 * stored, to the others by way of the accept log, and to the retained messages.
 */
import { ReasonCode } from '@godwit/protocol';
import { Accepted } from '../durable/acceptor.ts';
import type { Durability } from '../durable/durability.ts';
import type { DurableSession } from '../durable/durable-session.ts';
import type { Message } from '../message/message.ts';
import type { Metrics } from '../metrics/metrics.ts';
import type { Retained } from '../retained/retained.ts';
import type { QueueGate } from '../routing/queue-gate.ts';
import type { Route } from '../routing/route.ts';
import type { Router } from '../routing/router.ts';
import type { SteadyClock } from '../time/steady-clock.ts';

export interface DistributeContext {
  readonly clock: SteadyClock;
  readonly metrics: Metrics;
  readonly router: Router;
  readonly retained: Retained;
  readonly queueGate: QueueGate;
  readonly durability: Durability | null;
}

/** What became of a message. */
export interface Distributed {
  /** For the publisher. */
  readonly reasonCode:
    | typeof ReasonCode.success
    | typeof ReasonCode.noMatchingSubscribers
    | typeof ReasonCode.quotaExceeded;
  /** It is in the log: what the reason code says is true once that is durable. */
  readonly isStored: boolean;
}

const delivered: Distributed = { reasonCode: ReasonCode.success, isStored: false };
const unrouted: Distributed = { reasonCode: ReasonCode.noMatchingSubscribers, isStored: false };
const refused: Distributed = { reasonCode: ReasonCode.quotaExceeded, isStored: false };
/** There is no room for what had to be stored; those for whom that is not needed have the message. */
export const unstored: Distributed = { reasonCode: ReasonCode.quotaExceeded, isStored: false };
const stored: Distributed = { reasonCode: ReasonCode.success, isStored: true };
const retainedOnly: Distributed = { reasonCode: ReasonCode.noMatchingSubscribers, isStored: true };

/**
 * @param publisher the durable session that published `message` with QoS 2, or null
 * @param packetId the publisher's
 */
export function distribute(
  context: DistributeContext,
  message: Message,
  route: Route,
  publisher: DurableSession | null,
  packetId: number,
): Distributed {
  const { durability, retained, router, metrics, clock } = context;
  // What cannot be retained as asked is refused whole.
  if (message.retain && !retained.admits(message)) {
    context.queueGate.reset();
    return refused;
  }
  durability?.acceptor.begin(message);
  const isWanted = router.deliver(message, route);
  context.queueGate.reset();
  if (!isWanted) metrics.messagesUnrouted += 1;
  const accepted =
    durability === null
      ? Accepted.notNeeded
      : durability.acceptor.commit(message, message.retain, publisher, packetId);
  if (accepted === Accepted.refused) return unstored;
  if (message.retain) retained.put(message, Math.floor(clock.calendarMs() / 1000));
  if (accepted === Accepted.offered) return isWanted ? stored : retainedOnly;
  return isWanted ? delivered : unrouted;
}

/** Whether something of the message would have to be stored, as far as that is clear beforehand. */
export function needsStorage(message: Message, route: Route): boolean {
  if (message.retain) return true;
  if (message.qos === 0) return false;
  return (
    route.subscriptions.some(({ receiver, qos }) => qos > 0 && receiver.isDurable) ||
    route.groups.some(({ members }) => members.some(({ receiver }) => receiver.isDurable))
  );
}
