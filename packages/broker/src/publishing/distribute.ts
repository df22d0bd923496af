/**
 * Distributes one message: directly to receivers in memory, through the accept log to durable
 * receivers, and to the retained store.
 */

import { ReasonCode } from '@godwit/protocol';
import { Accepted } from '../durable/acceptor.ts';
import type { DurableSession } from '../durable/durable-session.ts';
import type { Message } from '../message/message.ts';
import type { Metrics } from '../metrics/metrics.ts';
import type { Shortage } from '../retained/retained-accounts.ts';
import type { QueueGate } from '../routing/queue-gate.ts';
import type { Route } from '../routing/route.ts';
import type { Router } from '../routing/router.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import { giveUpRetaining, type RetainedRoomContext, retainedShortage } from './retained-room.ts';

export interface DistributeContext extends RetainedRoomContext {
  readonly clock: SteadyClock;
  readonly metrics: Metrics;
  readonly router: Router;
  readonly queueGate: QueueGate;
  /** Streams and work queues; null without a storage engine. */
  readonly feeds: { readonly isInUse: boolean } | null;
  readonly deletions: { readonly notesAll: boolean; note(message: Message): void };
}

/** The result of distributing a message. */
export interface Distributed {
  /** The reason code for the publisher. */
  readonly reasonCode:
    | typeof ReasonCode.success
    | typeof ReasonCode.noMatchingSubscribers
    | typeof ReasonCode.quotaExceeded;
  /** The message is in the log, so the reason code holds only once the entry is durable. */
  readonly isStored: boolean;
}

const delivered: Distributed = { reasonCode: ReasonCode.success, isStored: false };
const unrouted: Distributed = { reasonCode: ReasonCode.noMatchingSubscribers, isStored: false };
const refused: Distributed = { reasonCode: ReasonCode.quotaExceeded, isStored: false };
/** The log was full. Receivers that need no storage already have the message. */
export const unstored: Distributed = { reasonCode: ReasonCode.quotaExceeded, isStored: false };
/** The log was full. All receivers have the QoS 0 message, but its value is retained only in memory. */
export const unsaved: Distributed = { reasonCode: ReasonCode.success, isStored: false };
const stored: Distributed = { reasonCode: ReasonCode.success, isStored: true };
const retainedOnly: Distributed = { reasonCode: ReasonCode.noMatchingSubscribers, isStored: true };

/**
 * @param publisher the durable session that published `message` with QoS 2, or null
 * @param packetId the publisher's packet identifier
 * @param hearsRefusal false delivers the message even if there is no room to retain it
 */
export function distribute(
  context: DistributeContext,
  message: Message,
  route: Route,
  publisher: DurableSession | null,
  packetId: number,
  hearsRefusal = true,
): Distributed {
  const { durability, retained, router, metrics, clock, homes } = context;
  const shortage = message.retain ? retainedShortage(context, message) : null;
  if (shortage !== null && hearsRefusal) {
    retained.countRefusal(shortage);
    context.queueGate.reset();
    return refused;
  }
  const isOwn = message.retain && !homes?.keeps(route.topic);
  const isGivenUp = isOwn && shortage !== null && giveUpRetaining(context, message, shortage);
  const isRetained = isOwn && !isGivenUp;
  durability?.acceptor.begin(message);
  // The table must not forget a delayed message before the entry that publishes it is durable.
  if (route.isReserved && message.payloadSize === 0 && router.isPrivate(route.topic))
    durability?.acceptor.requireSync();
  let isWanted = router.deliver(message, route);
  if (homes?.forward(message, route, shortage !== null)) isWanted = true;
  context.queueGate.reset();
  if (!isWanted) metrics.messagesUnrouted += 1;
  const accepted =
    durability === null
      ? Accepted.notNeeded
      : durability.acceptor.commitPublish(
          message,
          isRetained && !isStatistic(message, route),
          publisher,
          packetId,
        );
  const isRefused = accepted === Accepted.refused;
  const isKept = message.retain && (!isRefused || keepUnstored(context, message, isOwn, shortage));
  if (isKept) {
    if (isRetained) retained.put(message, Math.floor(clock.calendarMs() / 1000));
    if (!isRefused) durability?.unstored.delete(route.topic);
    homes?.noteRetained(message, route, isOwn);
    if (message.payloadSize === 0 && context.deletions.notesAll) context.deletions.note(message);
    if (durability?.heldWills.size && !message.isWill)
      durability.heldWills.onRetained(
        route.topic,
        message.publisher,
        Number.POSITIVE_INFINITY,
        true,
      );
  }
  if (route.hasAfterStep) for (const step of route.steps) step.after?.(message);
  if (isRefused) return isKept && !durability!.acceptor.hasMissedReceiver ? unsaved : unstored;
  // The acknowledgement also waits for what a step has stored, and for an older value's removal.
  const isStored =
    accepted === Accepted.offered || ((route.hasAfterStep || isGivenUp) && durability !== null);
  if (isStored) return isWanted ? stored : retainedOnly;
  return isWanted ? delivered : unrouted;
}

/**
 * Keeps a retained QoS 0 value that the log has refused. A will waits for the log instead.
 * @returns false if the value is not retained
 */
function keepUnstored(
  { durability, homes }: DistributeContext,
  message: Message,
  isOwn: boolean,
  shortage: Shortage | null,
): boolean {
  // Before the start, the log refuses everything, and the stored values are still to be loaded.
  if (message.qos > 0 || message.isWill || !durability!.isRecovered) return false;
  const { unstored: values } = durability!;
  if (isOwn) return shortage === null && values.add(message.topic);
  return values.add(message.topic, homes!.retainUnstored(message, shortage !== null));
}

/** Statistics under `$SYS/broker` are published anew at each start, so they stay off the disk. */
function isStatistic({ qos, payloadSize }: Message, { isReserved, topic }: Route): boolean {
  return isReserved && qos === 0 && payloadSize > 0 && topic.startsWith('$SYS/broker/');
}

/** Whether a full queue here or on another home, or a move, keeps a message from being published. */
export function isBlocked(
  { homes, queueGate }: DistributeContext,
  message: Message,
  route: Route,
): boolean {
  if (homes !== null && homes.verdict(message, route) !== 'go') return true;
  return queueGate.rejects(message, route);
}

/** Predicts whether the message has to be stored. */
export function needsStorage(message: Message, route: Route): boolean {
  if (message.retain) return true;
  if (message.qos === 0) return false;
  return (
    route.hasAfterStep ||
    route.subscriptions.some(({ receiver, qos }) => qos > 0 && receiver.isDurable) ||
    route.groups.some(({ members }) => members.some(({ receiver }) => receiver.isDurable))
  );
}

/** Tells the receivers of a route that the message which they were just offered is a will. */
export function noteWill(will: Message, { subscriptions, groups }: Route): void {
  if (will.qos === 0) return;
  for (const { receiver } of subscriptions) receiver.noteWill?.(will);
  for (const { members } of groups) for (const { receiver } of members) receiver.noteWill?.(will);
}

/** Resolves when a stream or work queue on the route has caught up; null if none is far behind. */
export function catchingUp({ feeds }: DistributeContext, route: Route): Promise<void> | null {
  if (!feeds?.isInUse) return null;
  for (const { receiver } of route.subscriptions) {
    const waiting = receiver.catchingUp?.();
    if (waiting) return waiting;
  }
  return null;
}
