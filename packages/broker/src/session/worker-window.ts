/**
 * How many messages a member of a balanced group may hold. The window times one round of
 * acknowledgements after another. It grows while more messages do not make a round longer, as with a
 * worker that does jobs in parallel, and shrinks when they only wait. A worker that stays silent with
 * a full window may be waiting for a full batch, so its window grows, up to its share of the backlog.
 */
import type { DatelessClock } from '@godwit/runtime';
import type { StoredDelivery } from './delivery.ts';
import type { SessionQueue } from './session-queue.ts';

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
  /** What each connected worker would hold if the group's messages were split evenly. */
  readonly evenShare: number;
  wake(): void;
}

const firstLimit = 4;
/** One job to work on, and one that is on its way. */
const limitMin = 2;
const growthMax = 8;
/** The window of a batch worker grows by this factor, after each flush or second of silence. */
const batchGrowth = 4;
/** A worker that acknowledges all its messages within this time has flushed them together. */
const flushMs = 100;
/** A round may take this much longer than one and a half of the worker's shortest rounds. */
const waitMs = 1000;
/** A worker that acknowledges this many messages a second is fast. */
const fastPerSecond = 100;

export class WorkerWindow {
  /** Messages that are promised to the worker, but not yet in its session. */
  promised = 0;
  offlineSeconds = 0;
  /** The lent messages by packet identifier. */
  readonly loans: Map<number, Loan> = new Map();
  /** The backlogs that wait for this worker. The backlog that it has served last comes last. */
  readonly backlogs: Set<WorkerBacklog> = new Set();
  readonly #clock: DatelessClock;
  readonly #silenceSecondsMax: number;
  /** The limit that the rounds have shown. */
  #limit = firstLimit;
  /** The messages that the worker needs before it acknowledges any. A reconnect keeps this size. */
  #batchSize = 0;
  /** The messages that the worker has acknowledged since `#batchSize` grew; null once it is settled. */
  #batchAcknowledged: number | null = null;
  /** The connected seconds for which the worker has held messages and acknowledged none. */
  #silentSeconds = 0;
  readonly #flush = { sinceMs: Number.NEGATIVE_INFINITY, messages: 0, acknowledged: 0 };
  #acknowledgedThisSecond = 0;
  #acknowledgedLately = 0;
  /** The messages that the worker had when the round began; 0 between rounds. */
  #roundMessages = 0;
  #roundAcknowledged = 0;
  /** The most messages that the worker has had since the last round ended. */
  #peakLoad = 0;
  #roundSinceMs = 0;
  #shortestRoundMs = Number.POSITIVE_INFINITY;
  /** The newest unbroken run of one group's messages in the session, by the queue's `added`. */
  readonly #run = { groupFilter: '', start: 0, end: 0 };

  constructor(clock: DatelessClock, silenceSecondsMax: number) {
    this.#clock = clock;
    this.#silenceSecondsMax = silenceSecondsMax;
  }

  /**
   * Upper bound on the worker's messages, in flight and queued. A busy broker makes rounds long too,
   * so a worker may always hold what it has lately done in a second.
   */
  get limit(): number {
    return Math.max(this.#limit, this.#batchSize, this.perSecond);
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

  /**
   * Times a new message until the worker has done all that it has now, unless a round is under way.
   * @param load the worker's messages, including the new one
   */
  beginRound(load: number): void {
    if (load > this.#peakLoad) this.#peakLoad = load;
    if (this.#roundMessages > 0) return;
    this.#roundMessages = load;
    this.#roundAcknowledged = 0;
    this.#roundSinceMs = this.#clock.monotonicMs();
  }

  /** @param load the messages that the worker still has */
  acknowledged(packetId: number, load: number): void {
    const loan = this.loans.get(packetId);
    if (loan !== undefined) {
      loan.lender.done(loan.delivery);
      this.loans.delete(packetId);
    }
    this.#acknowledgedThisSecond += 1;
    this.#roundAcknowledged += 1;
    if (this.#roundMessages > 0 && (this.#roundAcknowledged >= this.#roundMessages || load === 0))
      this.#endRound();
    this.#followFlush(load);
    for (const backlog of this.backlogs) backlog.wake();
  }

  /** A connection has begun or ended. The next one may be slower. */
  reset(): void {
    for (const { lender, delivery } of this.loans.values()) lender.recall(delivery);
    this.loans.clear();
    this.#limit = firstLimit;
    this.offlineSeconds = 0;
    this.#roundMessages = 0;
    this.#peakLoad = 0;
    this.#acknowledgedThisSecond = 0;
    this.#acknowledgedLately = 0;
    this.#shortestRoundMs = Number.POSITIVE_INFINITY;
    for (const backlog of this.backlogs) backlog.wake();
  }

  /** Call this once a second. An idle worker keeps its rate, because it had no chance to show it. */
  sample(isConnected: boolean, load: number): void {
    if (isConnected) this.#followBatches(load);
    const kept = load === 0 ? this.#acknowledgedLately : this.#acknowledgedLately >> 2;
    this.#acknowledgedLately = Math.max(kept, this.#acknowledgedThisSecond);
    this.#acknowledgedThisSecond = 0;
    if (!isConnected) this.offlineSeconds += 1;
    if (load === 0) this.#roundMessages = 0;
    if (this.#roundMessages > 0) this.#shrinkIfLate(this.#clock.monotonicMs() - this.#roundSinceMs);
  }

  /** Widens the window if the worker has acknowledged all its messages within `flushMs`. */
  #followFlush(load: number): void {
    const flush = this.#flush;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - flush.sinceMs > flushMs) {
      flush.sinceMs = nowMs;
      flush.messages = load + 1;
      flush.acknowledged = 0;
    }
    flush.acknowledged += 1;
    if (flush.acknowledged === flush.messages)
      this.#limit = Math.max(this.#limit, batchGrowth * flush.messages);
  }

  #followBatches(load: number): void {
    const acknowledged = this.#acknowledgedThisSecond;
    // A batch may straddle two samples. A worker that was only slow acknowledges little in them.
    if (this.#batchAcknowledged === 0) this.#batchAcknowledged = acknowledged;
    else if (this.#batchAcknowledged !== null) {
      this.#batchSize = Math.min(this.#batchSize, this.#batchAcknowledged + acknowledged);
      this.#batchAcknowledged = null;
    }
    this.#silentSeconds = acknowledged === 0 && load > 0 ? this.#silentSeconds + 1 : 0;
    if (this.#silentSeconds < this.#silenceSecondsMax || load < this.limit) return;
    let share = 0;
    for (const { evenShare } of this.backlogs) share += evenShare;
    if (share <= this.limit) return;
    this.#batchSize = Math.min(batchGrowth * this.limit, share);
    this.#batchAcknowledged = 0;
  }

  get #roundMsMax(): number {
    return 1.5 * this.#shortestRoundMs + waitMs;
  }

  #endRound(): void {
    const roundMs = Math.max(1, this.#clock.monotonicMs() - this.#roundSinceMs);
    // At the lowest limit no message waits needlessly, so a long round means longer jobs.
    const isLowest = this.#limit === limitMin && this.#roundMessages <= this.limit;
    if (roundMs < this.#shortestRoundMs || isLowest) this.#shortestRoundMs = roundMs;
    const grown = Math.min(growthMax * this.#peakLoad, this.#fitting(roundMs));
    this.#limit = Math.max(this.#limit, grown);
    this.#shrinkIfLate(roundMs);
    this.#roundMessages = 0;
    this.#peakLoad = 0;
  }

  /** The messages that the worker would do in the longest allowed round, at its present pace. */
  #fitting(roundMs: number): number {
    return Math.floor((this.#roundAcknowledged * this.#roundMsMax) / roundMs);
  }

  #shrinkIfLate(roundMs: number): void {
    if (roundMs <= this.#roundMsMax) return;
    this.#limit = Math.max(limitMin, Math.min(this.#limit, this.#fitting(roundMs)));
  }
}
