/**
 * The durable side of one session: its number, its queue, and its inbound QoS 2 state. The
 * session's mark in the accept log carries that state over a restart.
 */
import type { QoS } from '@godwit/protocol';
import { isOver, type ProgressMark, writeProgress } from '../format/progress-mark.ts';
import { groupOwner, homeOwner, readerOwner } from '../format/session-record.ts';
import type { Message } from '../message/message.ts';
import { StoredDelivery } from '../session/delivery.ts';
import type { Session } from '../session/session.ts';
import type { SessionStore } from '../session/session-store.ts';
import { GroupStore } from './group-store.ts';
import { type FoundInbound, InboundIds } from './inbound-ids.ts';
import type { SessionReader } from './session-reader.ts';
import { settleMarks } from './settle-marks.ts';
import { placeOf } from './stored-delivery.ts';
import { type QueueLedger, type QueueParts, StoredQueue } from './stored-queue.ts';

/** Collects the sessions that get a message, so that the message is stored once for all. */
interface Collector {
  add(
    durable: DurableSession,
    message: Message,
    qos: QoS,
    retain: boolean,
    identifiers: Uint8Array | null,
    groupFilter: string | null,
  ): boolean;
}

/** The parts that all durable sessions of a broker share. */
export interface DurableParts extends QueueParts {
  readonly collector: Collector;
}

const noInbound = { inboundAt: 0, inbound: [], hopUpTo: 0 } as const;

/** The durable side of a session; null if the session is only in memory. */
export function durableOf({ durable }: Session): DurableSession | null {
  return durable instanceof DurableSession ? durable : null;
}

export class DurableSession implements SessionStore, QueueLedger {
  /** Identifies the session in the log. Numbers are never reused. */
  readonly number: number;
  readonly queue: StoredQueue;
  /** Gets the messages in place of the queue; null for the session of a client. */
  reader: SessionReader | null;
  /** A reader's progress when the broker started. Other sessions do not have this field. */
  declare restoredMark: ProgressMark | undefined;
  /** The times of a reader's recovered messages by their numbers, until the reader takes them over. */
  declare restoredTimesMs: Map<number, number> | undefined;
  /** The engine has a record of the session, though perhaps not the latest. */
  isRecorded: boolean;
  /** The session has ended. */
  isOver: boolean;
  /** The id of a site's last message in this run, even if no receiver needed it to be stored. */
  declare lastSiteId: number | undefined;
  readonly session: Session;
  readonly #parts: DurableParts;
  /** Null until the first inbound message that must not be repeated. Most sessions have none. */
  #inboundState: InboundIds | null;
  /** Number of pending {@link settle} calls. */
  #unsettled: number;

  constructor(session: Session, number: number, parts: DurableParts) {
    this.number = number;
    this.queue = new StoredQueue(session, parts, this);
    this.reader = null;
    this.isRecorded = false;
    this.isOver = false;
    this.session = session;
    this.#parts = parts;
    this.#inboundState = null;
    this.#unsettled = 0;
  }

  get #inbound(): InboundIds {
    this.#inboundState ??= new InboundIds(this, this.#parts.log);
    return this.#inboundState;
  }

  /** The number or id of the last durable message from the home or site that has this session. */
  get hopUpTo(): number {
    return this.#inboundState?.hopUpTo ?? 0;
  }

  /** Keeps track of the session's messages in the accept log. */
  get consumer(): SessionReader | StoredQueue {
    return this.reader ?? this.queue;
  }

  /** This is the record of another home, not of a client. */
  get isHome(): boolean {
    return this.session.owner === homeOwner;
  }

  /** This is the record of a balanced group's queue, not of a client. */
  get isGroup(): boolean {
    return this.session.owner === groupOwner;
  }

  /** Only the record of a group has this. */
  get groupStore(): GroupStore {
    this.reader ??= new GroupStore(this.queue, this.#parts.log, this.number);
    return this.reader as GroupStore;
  }

  get isSettled(): boolean {
    return this.#unsettled === 0;
  }

  store(
    message: Message,
    qos: QoS,
    retain: boolean,
    identifiers: Uint8Array | null,
    groupFilter: string | null,
  ): boolean {
    return this.#parts.collector.add(this, message, qos, retain, identifiers, groupFilter);
  }

  /** @param canWait the mark is not worth a write of its own */
  progressed(canWait = false): void {
    this.#parts.log.touch(this.number, canWait);
  }

  attached(): void {
    this.queue.restart();
  }

  settle(then: () => void): void {
    this.#unsettled += 1;
    this.#parts.log.touch(this.number);
    settleMarks(this.#parts.log, () => {
      this.#unsettled -= 1;
      then();
    });
  }

  afterSettled(then: () => void): void {
    this.#parts.log.settle(then);
  }

  done(delivery: StoredDelivery): void {
    // Touch first: the log removes an entry only after the marks touched before its release are
    // saved.
    this.#parts.log.touch(this.number);
    this.queue.release(delivery);
  }

  received(delivery: StoredDelivery, then: () => void): void {
    this.settle(then);
    this.queue.release(delivery);
  }

  /** Notes that a QoS 2 message from this client is on its way to the disk. */
  inboundOffered(at: number): void {
    this.#inbound.offered(at);
  }

  /** Notes that a QoS 2 message from this client is durable. */
  inboundAccepted(packetId: number, at: number): void {
    // If PUBREC did not wait for the disk, the client may already have sent PUBREL.
    this.#inbound.accepted(packetId, at, this.session.inbound.isKnown(packetId));
  }

  /** Notes that a message from another home or a group is durable, in the entry at `at` if that is not 0. */
  hopAccepted(hop: number, at: number): void {
    if (this.isGroup) this.groupStore.done(hop);
    else this.#inbound.hopAccepted(hop, at);
  }

  releaseInbound(packetId: number, then: () => void): void {
    this.#inbound.release(packetId, then);
  }

  /** Whether a crash could bring back any inbound packet identifier. */
  get hasInbound(): boolean {
    return this.#inboundState?.isInUse === true;
  }

  /** Removes all inbound packet identifiers from the disk, then calls `then`. */
  releaseAllInbound(then: () => void): void {
    this.#inbound.releaseAll(then);
  }

  /** Writes the session's mark. @returns its length */
  writeMark(into: Uint8Array): number {
    // The log may move the mark before the reader exists. The queue knows nothing of its backlog.
    if (this.reader === null && this.restoredMark) return writeProgress(into, this.restoredMark);
    const inbound = this.#inboundState?.progress ?? noInbound;
    return writeProgress(into, { ...inbound, ...this.consumer.progress() });
  }

  /** Sorts the queue's deliveries into done, in flight and waiting, and continues their numbering. */
  restore(mark: ProgressMark, lastNumber: number, inbound: FoundInbound): void {
    if (this.isGroup) {
      this.groupStore.restore(mark, lastNumber, new Set(inbound.map(([number]) => number)));
      return;
    }
    const { waiting } = this.queue;
    const received = mark.received.length === 0 ? null : new Set(mark.received);
    const flight = mark.received.map(number => new StoredDelivery(number, 0, placeOf(0, 2, false)));
    while (waiting.length > 0 && waiting.number <= Math.max(mark.sentUpTo, mark.droppedUpTo)) {
      const { number, at, place } = waiting;
      waiting.shift();
      if (isOver(mark, number) || received?.has(number)) this.#parts.log.release(at);
      else flight.push(new StoredDelivery(number, at, place));
    }
    if (received !== null) flight.sort((a, b) => a.number - b.number);
    this.queue.restore(flight, mark, lastNumber);
    if (this.session.owner === readerOwner) this.restoredMark = mark;
    if (mark.inboundAt === 0 && !mark.hopUpTo && mark.inbound.length + inbound.length === 0) return;
    for (const packetId of this.#inbound.restore(mark, inbound, this.isHome))
      this.session.inbound.restore(packetId);
  }

  /**
   * Releases the entries of an ended session. Entries that another member of a shared subscription
   * may still get go to `onShared`, which must release them.
   */
  clear(onShared: (at: number, offset: number) => void): void {
    this.isOver = true;
    this.queue.clear(onShared);
    this.#inboundState?.clear();
  }
}
