/**
 * The durable side of one session: its number, what it is to get, and which of its own QoS 2
 * messages the broker has. All of it is in the session's mark, so that it survives the broker.
 */
import type { AcceptLog } from '@godwit/storage';
import { type ProgressMark, writeProgress } from '../format/progress-mark.ts';
import type { Message } from '../message/message.ts';
import type { StoredDelivery } from '../session/delivery.ts';
import type { Session } from '../session/session.ts';
import type { SessionStore } from '../session/session-store.ts';
import type { QueueShares } from './queue-shares.ts';
import type { SessionReader } from './session-reader.ts';
import { type QueueLedger, StoredQueue } from './stored-queue.ts';

/** Collects the sessions that get a message, so that the message is stored once for all. */
interface Collector {
  add(
    durable: DurableSession,
    message: Message,
    qos: 1 | 2,
    retain: boolean,
    identifiers: Uint8Array | null,
    share: string | null,
  ): boolean;
}

/** The durable side of a session; null if the session is only in memory. */
export function durableOf({ durable }: Session): DurableSession | null {
  return durable instanceof DurableSession ? durable : null;
}

export class DurableSession implements SessionStore, QueueLedger {
  /** Names the session in the log; never used for another one. */
  readonly number: number;
  readonly queue: StoredQueue;
  /** Gets the messages in place of the queue; null for the session of a client. */
  reader: SessionReader | null;
  /** The number up to which all deliveries were done when the broker started. */
  restoredUpTo: number;
  /** The engine has a record of it, though perhaps not the latest. */
  isRecorded: boolean;
  /** The session has ended. */
  isOver: boolean;
  readonly #log: AcceptLog;
  readonly #collector: Collector;
  readonly #session: Session;
  /** Packet identifiers of the client's own messages that are in the log and wait for PUBREL. */
  readonly #inbound: Set<number>;
  /** Position of the last of them. */
  #inboundAt: number;
  /** Changes that are not durable yet and must be before what follows from them is said. */
  #unsettled: number;

  constructor(
    session: Session,
    number: number,
    log: AcceptLog,
    shares: QueueShares,
    collector: Collector,
  ) {
    this.number = number;
    this.queue = new StoredQueue(session, log, shares, this);
    this.reader = null;
    this.restoredUpTo = 0;
    this.isRecorded = false;
    this.isOver = false;
    this.#log = log;
    this.#collector = collector;
    this.#session = session;
    this.#inbound = new Set();
    this.#inboundAt = 0;
    this.#unsettled = 0;
  }

  /** Keeps track of the session's messages in the accept log. */
  get consumer(): SessionReader | StoredQueue {
    return this.reader ?? this.queue;
  }

  /** All that the client said is durable, as far as that matters for what it may be told. */
  get isSettled(): boolean {
    return this.#unsettled === 0;
  }

  store(
    message: Message,
    qos: 1 | 2,
    retain: boolean,
    identifiers: Uint8Array | null,
    share: string | null,
  ): boolean {
    return this.#collector.add(this, message, qos, retain, identifiers, share);
  }

  progressed(): void {
    this.#log.touch(this.number);
  }

  attached(): void {
    this.queue.restart();
  }

  /** Calls `then` when the session as it is now will survive. */
  settle(then: () => void): void {
    this.#unsettled += 1;
    this.#log.touch(this.number);
    this.#log.settle(() => {
      this.#unsettled -= 1;
      then();
    });
  }

  /** Calls `then` when everything that waits to {@link settle} has. */
  afterSettled(then: () => void): void {
    this.#log.settle(then);
  }

  /** The client has a message, or does not want it. */
  done(delivery: StoredDelivery): void {
    // First: an entry does not vanish before the marks that were touched before it was let go of.
    this.#log.touch(this.number);
    this.queue.release(delivery);
  }

  /** The client has a QoS 2 message; `then` is called when that will not be forgotten. */
  received(delivery: StoredDelivery, then: () => void): void {
    this.settle(then);
    this.queue.release(delivery);
  }

  /** A QoS 2 message of the client's own is durable. */
  inboundAccepted(packetId: number, at: number): void {
    // The client may have released it already, where its PUBREC did not wait for the disk.
    if (!this.#session.inbound.isKnown(packetId)) return;
    this.#inbound.add(packetId);
    this.#inboundAt = at;
    this.#log.touch(this.number);
  }

  /** PUBREL has come for one. @returns whether {@link settle} has to come before PUBCOMP */
  inboundReleased(packetId: number): boolean {
    return this.#inbound.delete(packetId);
  }

  /** Writes the session's mark. @returns its length */
  writeMark(into: Uint8Array): number {
    const inbound = { inboundAt: this.#inboundAt, inbound: [...this.#inbound] };
    return writeProgress(into, { ...this.consumer.progress(), ...inbound });
  }

  /** Takes over the client's own messages as recovery found them. */
  restoreInbound(mark: ProgressMark, found: readonly (readonly [number, number])[]): void {
    this.#inboundAt = mark.inboundAt;
    for (const packetId of mark.inbound) this.#inbound.add(packetId);
    for (const [packetId, at] of found) {
      if (at <= mark.inboundAt) continue;
      this.#inbound.add(packetId);
      this.#inboundAt = Math.max(this.#inboundAt, at);
    }
    for (const packetId of this.#inbound) this.#session.inbound.restore(packetId);
  }

  /**
   * The session has ended: lets go of everything but what came by shared subscriptions and another
   * member may still get. `onShared` has to release that.
   */
  clear(onShared: (at: number, offset: number) => void): void {
    this.isOver = true;
    this.queue.clear(onShared);
    this.#inbound.clear();
  }
}
