/** What a member of a balanced group has borrowed, and how fast it acknowledges messages. */
import type { StoredDelivery } from './delivery.ts';
import type { SessionQueue } from './session-queue.ts';
import type { SlowStart } from './slow-start.ts';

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

export interface Worker {
  readonly inflightMax: number;
  readonly context: { readonly limits: { readonly inflightMax: number } };
}

/** Whether a Receive Maximum or a rule has chosen this worker's window. */
export function hasOwnWindow({ inflightMax, context }: Worker): boolean {
  return inflightMax < Math.min(context.limits.inflightMax, unchosenWindow);
}

export class WorkerWindow {
  /** Messages that are promised to the worker, but not yet in its session. */
  promised = 0;
  offlineSeconds = 0;
  /** The lent messages by packet identifier. */
  readonly loans: Map<number, Loan> = new Map();
  /** The backlogs that wait for this worker. The backlog that it has served last comes last. */
  readonly backlogs: Set<WorkerBacklog> = new Set();
  readonly slowStart: SlowStart | null;
  #acknowledgedThisSecond = 0;
  #acknowledgedLately = 0;
  /** The newest unbroken run of one group's messages in the session, by the queue's `added`. */
  readonly #run = { groupFilter: '', start: 0, end: 0 };

  constructor(slowStart: SlowStart | null) {
    this.slowStart = slowStart;
  }

  /** The limit of a slow start. A busy broker makes rounds long too, so a second of work always fits. */
  limitOf(worker: Worker): number {
    if (this.slowStart === null || hasOwnWindow(worker)) return Number.POSITIVE_INFINITY;
    return Math.max(this.slowStart.limit, this.perSecond);
  }

  /** The messages that the worker has lately acknowledged in a second. */
  get perSecond(): number {
    return Math.max(this.#acknowledgedThisSecond, this.#acknowledgedLately);
  }

  get isFast(): boolean {
    return this.perSecond >= fastPerSecond;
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

  /** @param load the messages that the worker still has */
  acknowledged(packetId: number, load: number): void {
    const loan = this.loans.get(packetId);
    if (loan !== undefined) {
      loan.lender.done(loan.delivery);
      this.loans.delete(packetId);
    }
    this.#acknowledgedThisSecond += 1;
    this.slowStart?.acknowledged(load);
    for (const backlog of this.backlogs) backlog.wake();
  }

  /** A connection has begun or ended. The next one may be slower. */
  reset(): void {
    for (const { lender, delivery } of this.loans.values()) lender.recall(delivery);
    this.loans.clear();
    this.slowStart?.reset();
    this.offlineSeconds = 0;
    this.#acknowledgedThisSecond = 0;
    this.#acknowledgedLately = 0;
    for (const backlog of this.backlogs) backlog.wake();
  }

  /** Call this once a second. An idle worker keeps its rate, because it had no chance to show it. */
  sample(isConnected: boolean, load: number): void {
    this.slowStart?.sample(isConnected, load, this.#acknowledgedThisSecond);
    const kept = load === 0 ? this.#acknowledgedLately : this.#acknowledgedLately >> 2;
    this.#acknowledgedLately = Math.max(kept, this.#acknowledgedThisSecond);
    this.#acknowledgedThisSecond = 0;
    if (!isConnected) this.offlineSeconds += 1;
  }
}
