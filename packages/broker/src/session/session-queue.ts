/**
 * What one session is to get with QoS 1 and 2, until its client has it. There are two kinds:
 * `MemoryQueue`, and `StoredQueue` for what outlives the broker.
 */
import type { OutboundWindow } from '@godwit/protocol';
import type { Clock } from '@godwit/runtime';
import type { Message } from '../message/message.ts';
import type { Metrics } from '../metrics/metrics.ts';
import type { QueueGate } from '../routing/queue-gate.ts';
import type { SharedReceiver } from '../routing/receiver.ts';
import type { Router } from '../routing/router.ts';
import type { Limits } from '../settings/limits.ts';
import type { Delivery, QueueTotal, StoredDelivery } from './delivery.ts';
import type { Outcome } from './outcome.ts';
import type { Outlet } from './outlet.ts';

export interface QueueContext {
  readonly clock: Clock;
  readonly limits: Limits;
  readonly metrics: Metrics;
  readonly router: Router;
  readonly queued: QueueTotal;
  readonly queueGate: QueueGate;
}

/** A session as its queue sees it. */
export interface QueueOwner extends SharedReceiver {
  readonly context: QueueContext;
  readonly outlet: Outlet | null;
  readonly outbound: OutboundWindow<Delivery | StoredDelivery>;
  readonly inflightMax: number;
  readonly expirySeconds: number;
  readonly takesMore: boolean;
  mayReceive(message: Message): boolean;
  makeRoom(size: number): boolean;
  reportFullQueue(): void;
  advance(): void;
}

export interface SessionQueue {
  /** Messages that wait to be sent, and their bytes. */
  readonly length: number;
  readonly bytes: number;
  /** Current upper bounds on `length` and `bytes`. */
  readonly messagesMax: number;
  readonly bytesMax: number;
  /** Whether a message of this size could be sent or wait. */
  hasRoomFor(size: number): boolean;
  /**
   * Sends `message` now, or keeps it until it can be sent, or tells why not: nothing is counted.
   * @param identifiers encoded Subscription Identifiers, or null
   * @param share the shared filter it comes by, or null
   */
  take(
    message: Message,
    qos: 1 | 2,
    retain: boolean,
    identifiers: Uint8Array | null,
    share: string | null,
  ): Outcome;
  /** Gives up the oldest message that waits. @returns false when none does that could be given up */
  dropOldest(): boolean;
  /** Sends what waits, as far as the client takes it. */
  pump(outlet: Outlet): void;
  /** Sends again what an earlier connection left in flight. @returns false while it has to wait */
  resend(outlet: Outlet): boolean;
}
