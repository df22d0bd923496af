/**
 * The policy `reject`: checks every receiver's queue before a message is delivered, so that either
 * all receivers get the message or none does. Under every policy, it also refuses a message for a
 * full reader that asks for that, and a message that a lack of memory would keep from everybody.
 * Under `drop-newest`, it tells whether full queues would leave a message with nobody.
 */

import type { DatelessClock } from '@godwit/runtime';
import { type MemoryBudget, smallMessageBytes } from '../load/memory-budget.ts';
import type { Message } from '../message/message.ts';
import type { QueueFullPolicy } from '../settings/queue-full-policy.ts';
import type { Receiver } from './receiver.ts';
import type { Route } from './route.ts';
import type { Subscription } from './subscription.ts';

/** How often a waiting publisher checks for room. */
const retryMs = 100;
/** A margin for the earlier messages of a run, which have passed but are not queued yet. */
const runBytes = 256 * 1024;

export class QueueGate {
  /** True if any reader refuses new messages while its queue is full. */
  hasRefusingReader = false;
  /** The current message is acknowledged already, so it is lost unless a queue takes it. */
  isForced = false;
  /** A receiver that has to take the current message, because it is the only one that can. */
  owed: Receiver | null = null;
  /** The policy is `reject`. */
  readonly isOn: boolean;
  readonly #dropsNewest: boolean;
  readonly #clock: DatelessClock;
  readonly #memory: MemoryBudget;
  /** Sessions that had room for the message that is being delivered. */
  readonly #admitted = new Set<Receiver>();
  #pause: Promise<void> | null = null;

  constructor(clock: DatelessClock, memory: MemoryBudget, policy: QueueFullPolicy) {
    this.#memory = memory;
    this.#clock = clock;
    this.isOn = policy === 'reject';
    this.#dropsNewest = policy === 'drop-newest';
  }

  /** Whether the message must be refused because a receiver's queue is full. */
  rejects(message: Message, route: Route): boolean {
    if (this.hasRefusingReader && exceedsReader(message, route)) return true;
    if (message.qos === 0) return false;
    if (!this.isOn) return this.lacksMemory(message, route);
    const full = this.#firstFull(message, route);
    if (full === undefined) return false;
    this.reset();
    full.receiver.reportFullQueue?.();
    return true;
  }

  /**
   * Whether full queues leave a QoS 1 or 2 message with nobody. Its publisher can then be refused,
   * because a retry repeats nothing. The full queues raise their alarms.
   */
  fitsNowhere({ qos, retain, size, publisher }: Message, route: Route): boolean {
    if (!this.#dropsNewest || qos === 0 || retain || route.hasAfterStep) return false;
    const { subscriptions, groups } = route;
    if (subscriptions.length + groups.length === 0 || anyTakes(subscriptions, size, publisher))
      return false;
    for (const { members, backlog } of groups)
      if (backlog?.hasRoomFor(size) || anyTakes(members, size, publisher)) return false;
    // A client without the right to a topic must not be able to stop its publishers.
    const full = allOf(route).filter(one => isQueued(one, publisher) && !one.isRefused);
    for (const { receiver } of full) receiver.reportFullQueue?.();
    return full.length > 0;
  }

  /**
   * Whether a publisher that cannot wait must be refused, because the disk is far behind and a queue
   * would write the message there.
   */
  outrunsDisk({ qos, publisher }: Message, route: Route): boolean {
    if (qos === 0 || !this.#memory.unwritten.isDiskFarBehind) return false;
    return (
      route.groups.some(({ backlog }) => backlog?.isSpilling) ||
      allOf(route).some(one => isQueued(one, publisher) && one.receiver.isSpilling)
    );
  }

  /** Whether {@link rejects} refuses a QoS 1 or 2 message for a lack of memory, and for no policy. */
  lacksMemory(message: Message, route: Route): boolean {
    if (this.isOn || !this.mayLackMemory(message.size)) return false;
    return !exceedsReader(message, route) && reachesNobody(message, route);
  }

  /** False if every short queue certainly has memory for a message of this size. */
  mayLackMemory(size: number): boolean {
    const bytes = size + runBytes;
    if (size <= smallMessageBytes || this.#memory.hasAmpleRoom(bytes)) return false;
    return bytes > this.#memory.roomBytes('queues', false);
  }

  /**
   * Whether the session was promised the current message. It then takes every copy that its
   * subscriptions ask for, even if the first copy fills its queue.
   */
  hasAdmitted(receiver: Receiver): boolean {
    return (this.isForced && this.isOn) || receiver === this.owed || this.#admitted.has(receiver);
  }

  /** Whether a receiver is so full that publishers of QoS 1 and 2 must be refused. */
  isRefusing(receiver: Receiver, size: number): boolean {
    if (this.hasRefusingReader && receiver.refuses?.(size)) return true;
    return this.isOn && receiver.hasRoomFor?.(size) === false;
  }

  /** Ends the promises for the current message. */
  reset(): void {
    if (this.isOn) this.#admitted.clear();
  }

  /** Resolves when a waiting publisher should try again. All publishers share one timer. */
  pause(): Promise<void> {
    this.#pause ??= new Promise(resolve => {
      this.#clock.after(retryMs, () => {
        this.#pause = null;
        resolve();
      });
    });
    return this.#pause;
  }

  #firstFull({ size, publisher }: Message, route: Route): Subscription | undefined {
    for (const subscription of route.subscriptions) {
      // A client without the right to a topic must not be able to stop its publishers.
      if (subscription.isRefused) continue;
      if (isQueued(subscription, publisher) && !this.#admit(subscription, size))
        return subscription;
    }
    for (const { members } of route.groups) {
      const hasRoom = members.some(member =>
        member.qos === 0 ? member.receiver.isConnected : this.#admit(member, size),
      );
      const full = hasRoom ? undefined : members.find(one => one.qos > 0 && !one.isRefused);
      if (full !== undefined) return full;
    }
    return undefined;
  }

  #admit({ receiver }: Subscription, size: number): boolean {
    if (receiver.hasRoomFor?.(size) === false) return false;
    this.#admitted.add(receiver);
    return true;
  }
}

/**
 * Whether a short queue has no memory for the message, and nobody else takes it either. Long queues
 * alone follow their policy, because a forgotten session must not stop its publishers.
 */
function reachesNobody({ size, retain, publisher }: Message, route: Route): boolean {
  if (retain) return false;
  const all = allOf(route);
  return (
    all.some(one => isQueued(one, publisher) && one.receiver.isCrowdedOut?.(size)) &&
    !anyTakes(all, size, publisher)
  );
}

function allOf({ subscriptions, groups }: Route): Subscription[] {
  return subscriptions.concat(groups.flatMap(({ members }) => members));
}

/** Whether any of the subscriptions would get a QoS 1 or 2 message. */
export function anyTakes(all: readonly Subscription[], size: number, publisher: string): boolean {
  for (let i = 0; i < all.length; i += 1) {
    const { receiver, qos } = all[i];
    if (receiver.fullFilters?.size && isFullPeer(all[i])) continue;
    const takes = isQueued(all[i], publisher)
      ? receiver.hasRoomFor?.(size) !== false
      : qos === 0 && receiver.isConnected !== false;
    if (takes) return true;
  }
  return false;
}

/** Whether a subscription stands for filters for which another home has no room. */
function isFullPeer(subscription: Subscription): boolean {
  const { receiver, parts } = subscription;
  return (parts ?? [subscription]).every(({ filter }) => receiver.fullFilters!.has(filter));
}

function exceedsReader({ qos, size }: Message, { subscriptions }: Route): boolean {
  return qos > 0 && subscriptions.some(({ receiver }) => receiver.refuses?.(size));
}

/** Whether a QoS 1 or 2 message of this publisher goes through the receiver's queue. */
export function isQueued(
  { qos, noLocal, parts, receiver }: Subscription,
  publisher: string,
): boolean {
  if (!noLocal || receiver.clientId !== publisher) return qos > 0;
  return parts?.some(part => isQueued(part, publisher)) ?? false;
}
