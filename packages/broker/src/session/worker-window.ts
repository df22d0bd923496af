/** What a member of a balanced group has borrowed, and how fast it acknowledges messages. */
import type { Message } from '../message/message.ts';
import { publishHeader } from '../message/publish-header.ts';
import type { DeliveryTerms } from '../routing/receiver.ts';
import type { StoredDelivery } from './delivery.ts';
import type { QueueOwner, SessionQueue } from './session-queue.ts';

/** A message that stays in its group's stored queue while a worker has it. */
export interface Loan {
  /** The message's place in the group's queue. */
  readonly delivery: StoredDelivery;
  readonly lender: Lender;
}

export interface Lender {
  /** The worker has acknowledged the message. */
  done(delivery: StoredDelivery): void;
  /** The worker's connection has ended, so the message waits for the group again. */
  recall(delivery: StoredDelivery): void;
}

export interface WorkerBacklog {
  /** The number of messages that wait in the backlog, and that no worker holds. */
  readonly messages: number;
  wake(): void;
}

/** A worker that acknowledges this many messages a second is fast. */
const fastPerSecond = 100;

/** The Receive Maximum that Godwit's client states if its program has chosen none. */
const unchosenWindow = 1000;

/** A session as its worker's window sees it. */
interface WorkerSession extends QueueOwner {
  readonly pace: object | null;
  readonly isReady: boolean;
  readonly isHeld: boolean;
  readonly takesMore: boolean;
  readonly load: number;
}

export class WorkerWindow {
  /** Messages that are promised to the worker, but not yet in its session. */
  promised = 0;
  offlineSeconds = 0;
  /** The lent messages by packet identifier. */
  readonly loans: Map<number, Loan> = new Map();
  /** The backlogs that wait for this worker. The backlog that it has served last comes last. */
  readonly backlogs: Set<WorkerBacklog> = new Set();
  readonly #session: WorkerSession;
  #acknowledgedThisSecond = 0;
  #acknowledgedLately = 0;
  /** The newest unbroken run of one group's messages in the session, by the queue's `added`. */
  readonly #run = { groupFilter: '', start: 0, end: 0 };

  constructor(session: WorkerSession) {
    this.#session = session;
  }

  /** Whether a Receive Maximum or a rule has chosen this worker's window. */
  get isChosen(): boolean {
    const { inflightMax, pace, context } = this.#session;
    return pace === null && inflightMax < Math.min(context.limits.inflightMax, unchosenWindow);
  }

  /** The number of further jobs that the worker may hold now. */
  get room(): number {
    const { isReady, outlet, queue, inflightMax, load } = this.#session;
    // Many programs handle the messages of a subscription only after its SUBACK.
    if (!isReady || outlet!.openRequests) return 0;
    // Up to half a second of work waits in the queue, so a fast worker never waits for the disk.
    const queuedMax = Math.min(this.perSecond, queue.messagesMax) >> 1;
    return Math.max(0, inflightMax + queuedMax - load - this.promised);
  }

  /** The messages that the worker has lately acknowledged in a second. */
  get perSecond(): number {
    return Math.max(this.#acknowledgedThisSecond, this.#acknowledgedLately);
  }

  get isFast(): boolean {
    return this.perSecond >= fastPerSecond;
  }

  /** Sends a message with QoS 1 that its group keeps. @returns false if it cannot be sent at once */
  borrow(message: Message, member: DeliveryTerms, loan: Loan): boolean {
    const session = this.#session;
    if (session.isHeld || !session.takesMore) return false;
    const packetId = session.context.large.takes(message) ? session.queue.reservePacketId() : 0;
    if (packetId === 0) return false;
    this.loans.set(packetId, loan);
    const header = publishHeader(1, member.retainAsPublished && message.retain, false);
    return session.outlet!.publish(message, header, packetId, member.identifiers);
  }

  /** Notes a group's message that is about to enter the session's queue. */
  noteJob(groupFilter: string, { added }: SessionQueue): void {
    const run = this.#run;
    if (run.groupFilter !== groupFilter || run.end !== added) run.start = added;
    run.groupFilter = groupFilter;
    run.end = added + 1;
  }

  /** Whether the session's queue has no messages but those of this group. */
  hasOnlyJobsOf(groupFilter: string, { added, length }: SessionQueue): boolean {
    const run = this.#run;
    if (length === 0) return true;
    return run.groupFilter === groupFilter && run.end === added && run.start <= added - length;
  }

  acknowledged(packetId: number): void {
    const loan = this.loans.get(packetId);
    if (loan !== undefined) {
      loan.lender.done(loan.delivery);
      this.loans.delete(packetId);
    }
    this.#acknowledgedThisSecond += 1;
    for (const backlog of this.backlogs) backlog.wake();
  }

  /** Returns the lent messages, because a connection has begun or ended. The next one may be slower. */
  reset(): void {
    for (const packetId of this.loans.keys()) this.#session.outbound.release(packetId);
    for (const { lender, delivery } of this.loans.values()) lender.recall(delivery);
    this.loans.clear();
    this.offlineSeconds = 0;
    this.#acknowledgedThisSecond = 0;
    this.#acknowledgedLately = 0;
    for (const backlog of this.backlogs) backlog.wake();
  }

  /** Call this once a second. An idle worker keeps its rate, because it had no chance to show it. */
  sample(isConnected: boolean, load: number): void {
    const kept = load === 0 ? this.#acknowledgedLately : this.#acknowledgedLately >> 2;
    this.#acknowledgedLately = Math.max(kept, this.#acknowledgedThisSecond);
    this.#acknowledgedThisSecond = 0;
    if (!isConnected) this.offlineSeconds += 1;
  }
}
