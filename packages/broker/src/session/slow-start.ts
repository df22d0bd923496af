/**
 * Limits a balanced group's worker that has no window of its own, if `workerSilenceSeconds` is above 0.
 * It times one round of acknowledgements after another. It grows while more messages do not make a
 * round longer, as with a worker that does jobs in parallel, and shrinks when they only wait. A worker
 * that stays silent at its limit may be waiting for a full batch, so the limit then grows too.
 */
import type { DatelessClock } from '@godwit/runtime';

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

export class SlowStart {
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
  /** The messages that the worker had when the round began; 0 between rounds. */
  #roundMessages = 0;
  #roundAcknowledged = 0;
  /** The most messages that the worker has had since the last round ended. */
  #peakLoad = 0;
  #roundSinceMs = 0;
  #shortestRoundMs = Number.POSITIVE_INFINITY;

  constructor(clock: DatelessClock, silenceSecondsMax: number) {
    this.#clock = clock;
    this.#silenceSecondsMax = silenceSecondsMax;
  }

  /** Upper bound on the worker's messages, in flight and queued. */
  get limit(): number {
    return Math.max(this.#limit, this.#batchSize);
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
  acknowledged(load: number): void {
    this.#roundAcknowledged += 1;
    if (this.#roundMessages > 0 && (this.#roundAcknowledged >= this.#roundMessages || load === 0))
      this.#endRound();
    this.#followFlush(load);
  }

  /** A connection has begun or ended. The next one may be slower. */
  reset(): void {
    this.#limit = firstLimit;
    this.#roundMessages = 0;
    this.#peakLoad = 0;
    this.#shortestRoundMs = Number.POSITIVE_INFINITY;
  }

  /** Call this once a second, with the number of messages that the worker has acknowledged in it. */
  sample(isConnected: boolean, load: number, acknowledged: number): void {
    if (isConnected) this.#followBatches(load, acknowledged);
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

  #followBatches(load: number, acknowledged: number): void {
    // A batch may straddle two samples. A worker that was only slow acknowledges little in them.
    if (this.#batchAcknowledged === 0) this.#batchAcknowledged = acknowledged;
    else if (this.#batchAcknowledged !== null) {
      this.#batchSize = Math.min(this.#batchSize, this.#batchAcknowledged + acknowledged);
      this.#batchAcknowledged = null;
    }
    this.#silentSeconds = acknowledged === 0 && load > 0 ? this.#silentSeconds + 1 : 0;
    if (this.#silentSeconds < this.#silenceSecondsMax || load < this.limit) return;
    this.#batchSize = batchGrowth * this.limit;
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
