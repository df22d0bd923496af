/**
 * The queue of a session's QoS 1 and 2 messages. `MemoryQueue` implements it in memory, and
 * `StoredQueue` on disk.
 */

import type { QoS } from '@godwit/protocol';
import type { OutboundWindow } from '@godwit/protocol/internal';
import type { HookRunner } from '../hooks/hook-runner.ts';
import type { AsyncHooks } from '../hooks/hooks.ts';
import type { QueueAlarm } from '../hooks/queue-alarm.ts';
import type { MemoryBudget } from '../load/memory-budget.ts';
import type { Message } from '../message/message.ts';
import type { Metrics } from '../metrics/metrics.ts';
import type { LargeMessages } from '../output/large-messages.ts';
import type { RefusalCause } from '../refusals/causes.ts';
import type { OtherHomes } from '../routing/other-homes.ts';
import type { QueueGate } from '../routing/queue-gate.ts';
import type { SharedReceiver } from '../routing/receiver.ts';
import type { Router } from '../routing/router.ts';
import type { ChosenBounds } from '../settings/chosen-bounds.ts';
import type { OwnLimits } from '../settings/client-limits.ts';
import type { Limits } from '../settings/limits.ts';
import type { QueueFullPolicy } from '../settings/queue-full-policy.ts';
import type { Tenant } from '../tenants/tenant.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import type { TimerWheel } from '../time/timer-wheel.ts';
import type { Delivery, QueueTotal, StoredDelivery } from './delivery.ts';
import type { Departure } from './departure.ts';
import type { OfferOutcome } from './outcome.ts';
import type { Outlet } from './outlet.ts';

export interface QueueContext {
  readonly memory: MemoryBudget;
  readonly large: LargeMessages;
  readonly clock: SteadyClock;
  readonly limits: Limits;
  readonly chosenBounds: ChosenBounds;
  readonly metrics: Metrics;
  readonly router: Router;
  readonly queued: QueueTotal;
  readonly queueGate: QueueGate;
  readonly wheel: TimerWheel;
  readonly homes: OtherHomes | null;
  readonly queueFullPolicy: QueueFullPolicy;
  readonly hooks: AsyncHooks;
  readonly hookRunner: HookRunner;
  /** Null without a storage engine. */
  readonly durability: { readonly overflows: OverflowStorage | null } | null;
}

/** Lets queues in memory continue on the disk. */
export interface OverflowStorage {
  open(): QueueOverflow;
  /** Whether the pools that all overflows share have room for a message. */
  hasRoomFor(size: number): boolean;
  /** An overflow's share of the pools. Null stands for an overflow that has not begun. */
  messagesMax(overflow: QueueOverflow | null): number;
  bytesMax(overflow: QueueOverflow | null): number;
}

/** The newest messages of a queue in memory, which wait on the disk. */
export interface QueueOverflow {
  readonly length: number;
  readonly bytes: number;
  /** The messages of shared subscriptions. */
  readonly sharedLength: number;
  chargeTo(tenant: Tenant | undefined): void;
  /** @returns false if the message cannot go to the disk */
  push(delivery: Delivery): boolean;
  /** The oldest message; undefined if it has to be read first. `onRead` is then called. */
  peek(onRead: () => void): Delivery | undefined;
  /** Removes the oldest message. */
  shift(): void;
  /** Reads up to `count` of the oldest messages. */
  first(count: number): Promise<Delivery[]>;
  /** Whether a message passes `test`. May reject if messages leave the overflow meanwhile. */
  some(session: QueueOwner, test: (message: Message) => boolean): Promise<boolean>;
  /** Frees the messages of an ended queue, and gives those of groups to other members. */
  close(): void;
}

/** A session as its queue sees it. */
export interface QueueOwner extends SharedReceiver {
  readonly context: QueueContext;
  readonly outlet: Outlet | null;
  readonly owner: string | null;
  readonly departure: Departure | null;
  /** Set until the client is told of the messages that it has missed; see `Gap`. */
  readonly gap?:
    | {
        sending(
          number: number,
          message: Message,
          qos: QoS,
          identifiers: Uint8Array | null,
        ): Uint8Array | null;
        ended(number: number): void;
      }
    | undefined;
  readonly queue: SessionQueue;
  /** The last alarm since the queue was empty. */
  queueAlarm: QueueAlarm['level'] | null;
  readonly outbound: OutboundWindow<Delivery | StoredDelivery>;
  readonly inflightMax: number;
  readonly expirySeconds: number;
  readonly takesMore: boolean;
  readonly ownLimits: OwnLimits | null;
  readonly tenant: Tenant | undefined;
  recordDrop(cause: RefusalCause, topic: string): void;
  dropped(message: Message, outcome: OfferOutcome): void;
  /** Drops the oldest queued message for lack of room. @returns false if there is none to drop */
  dropOldest(): boolean;
  /** Sends the QoS 0 messages that have waited for messages which have now left the queue. */
  sendHeld(): void;
  mayReceive(message: Pick<Message, 'topic'>): boolean;
  /**
   * Whether the queue must stop at a message that the client may not receive now.
   * @param groupFilter the group that could take the message instead, or null
   */
  waitsForRight(message: Message, groupFilter: string | null, isResend: boolean): boolean;
  /** A queued message expires at this steady time. */
  expectExpiry(expiresAtMs: number): void;
  advance(): void;
}

/** One step in which a queue returns QoS 1 messages of shared subscriptions to their groups. */
export interface JobReturn {
  /** Upper bound on the unsent messages of this step. */
  readonly messagesMax: number;
  /** The client has been away so long that its unacknowledged messages return too. */
  readonly includesInflight: boolean;
  /** Gives a lasting copy of a message to its group. @returns false if it has to stay */
  give(message: Message, groupFilter: string): boolean;
  /** Resolves when the given messages are durable, or with false if the queue must keep them. */
  stored(): Promise<boolean>;
}

export interface SessionQueue {
  /** Frees the memory of a delivery that the client has acknowledged. */
  settled?(delivery: unknown): void;
  /** The number of messages that are not sent yet. */
  readonly length: number;
  readonly bytes: number;
  /** For a queue in memory: its newest messages, if they wait on the disk. */
  readonly overflow?: QueueOverflow | null;
  /** Estimated memory of the queue, as if it shared no message with other queues. */
  readonly memoryBytes: number;
  /** Grows by one with each message that is queued. */
  readonly added: number;
  /** Current upper bounds on `length` and `bytes`. */
  readonly messagesMax: number;
  readonly bytesMax: number;
  /** Adds each later change of `bytes` to this tenant's `queuedBytes`. */
  chargeTo(tenant: Tenant | undefined): void;
  /** Whether a message of this size can be sent or queued. */
  hasRoomFor(size: number): boolean;
  /** Whether the queue is short, but other holders have left no memory for a message of this size. */
  isCrowdedOut?(size: number): boolean;
  /**
   * Sends or queues `message`, or returns the reason why not. The caller counts a drop.
   * @param identifiers encoded Subscription Identifiers, or null
   * @param groupFilter the shared filter that matched, or null
   */
  take(
    message: Message,
    qos: QoS,
    retain: boolean,
    identifiers: Uint8Array | null,
    groupFilter: string | null,
  ): OfferOutcome;
  /** The oldest queued message; undefined if there is none that {@link dropOldest} could drop. */
  oldest(): Promise<Message | undefined>;
  /** Whether a queued message passes `test`. May reject if messages leave the queue meanwhile. */
  some(test: (message: Message) => boolean, includesInflight: boolean): Promise<boolean>;
  /** Drops the oldest queued message. @returns false if there is none to drop */
  dropOldest(): boolean;
  /** Returns the oldest shared QoS 1 messages, up to the first unsent one that its group declines. */
  returnJobs(step: JobReturn): void | Promise<void>;
  /** Takes a place in the window for a lent QoS 1 message. @returns its packet identifier, or 0 */
  reservePacketId(): number;
  /** Sends queued messages while the client has room. */
  pump(outlet: Outlet): void;
  /**
   * Resends the messages that an earlier connection left in flight.
   * @returns false if it must wait
   */
  resend(outlet: Outlet): boolean;
}
