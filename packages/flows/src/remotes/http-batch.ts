/**
 * Delivers a batch with one request for each record: 16 at a time, in order for each key.
 * An error may be the fault of the record or of the service. A record is given up only if the
 * service accepts other records; otherwise the service counts as down and everything waits.
 */
import { type Clock, sleep } from '@godwit/runtime';
import { formatPosition } from './record-encoding.ts';
import type { FlowRecord, Refusal } from './remote.ts';
import { RemoteError } from './remote-error.ts';

const concurrency = 16;
const triesMax = 10;
const retryPauseMs = 250;
/** A round ends after this many errors in a row, to spare a service that is down. */
const errorsInRowMax = 32;
/** A longer Retry-After is reported as an outage. */
const quietWaitMsMax = 10_000;
const historyRecordsMax = 10_000;

export type Outcome =
  | { readonly type: 'delivered' }
  | { readonly type: 'refused'; readonly reason: string }
  | { readonly type: 'busy'; readonly reason: string; readonly waitMs: number }
  | { readonly type: 'error'; readonly reason: string; readonly mayBlameRecord: boolean };

/** The attempts to deliver one record. */
interface Attempts {
  outcome: Outcome | null;
  /** Failed tries that count against the record. */
  failures: number;
  /** `DeliveryHistory.requests` when the record first failed. */
  firstFailedAt: number;
  /** The number of the record's latest request. */
  lastRequest: number;
}

interface Delivery {
  readonly record: FlowRecord;
  readonly attempts: Attempts;
}

/** Remembers outcomes, so a batch that is written again does not repeat its delivered records. */
export class DeliveryHistory {
  /** Requests started so far; each request is numbered by this count. */
  requests = 0;
  /** The highest number of a request that succeeded. */
  lastSuccess = 0;
  /** Writes that ended with an error. */
  outages = 0;
  /** A record was given up, and no request has succeeded since. */
  hasGivenUp = false;
  readonly #attempts: Map<string, Attempts> = new Map();

  get isEmpty(): boolean {
    return this.#attempts.size === 0;
  }

  attemptsOf(record: FlowRecord): Attempts {
    const id = formatPosition(record.position);
    const attempts = this.#attempts.get(id) ?? {
      outcome: null,
      failures: 0,
      firstFailedAt: Infinity,
      lastRequest: 0,
    };
    // Records that an operator has skipped are never finished.
    if (this.#attempts.size >= historyRecordsMax) this.#attempts.clear();
    this.#attempts.set(id, attempts);
    return attempts;
  }

  forget(record: FlowRecord): void {
    this.#attempts.delete(formatPosition(record.position));
  }
}

export class HttpBatch {
  readonly #history: DeliveryHistory;
  readonly #post: (record: FlowRecord) => Promise<Outcome>;
  readonly #deliveries: readonly Delivery[];
  /** The unfinished deliveries of each key, oldest first. */
  #lanes: Delivery[][];
  #errorsInRow = 0;
  /** Set when no further request may start in this round. */
  #stop: RemoteError | null = null;
  #lastReason = '';

  /** @param post rejects with RemoteError if no record can be delivered now */
  constructor(
    records: readonly FlowRecord[],
    history: DeliveryHistory,
    post: (record: FlowRecord) => Promise<Outcome>,
  ) {
    this.#history = history;
    this.#post = post;
    this.#deliveries = records.map(record => ({ record, attempts: history.attemptsOf(record) }));
    const unfinished = this.#deliveries.filter(({ attempts }) => !isFinal(attempts.outcome));
    this.#lanes = [...Map.groupBy(unfinished, ({ record }) => record.key).values()];
  }

  async deliver(clock: Clock, signal: AbortSignal): Promise<Refusal[]> {
    for (;;) {
      const { lastSuccess } = this.#history;
      await this.#runRound();
      if (this.#lanes.length === 0) break;
      const waitMs = this.#nextPauseMs(this.#history.lastSuccess > lastSuccess);
      if (waitMs === null) {
        this.#history.outages += 1;
        throw this.#stop ?? new RemoteError('down', this.#lastReason);
      }
      await sleep(clock, waitMs, signal);
      signal.throwIfAborted();
    }
    for (const { record } of this.#deliveries) this.#history.forget(record);
    return this.#deliveries.flatMap(({ record, attempts: { outcome } }) =>
      outcome?.type === 'refused' ? [{ record, reason: outcome.reason }] : [],
    );
  }

  /** Returns the pause before the next round, or null if the service is down. */
  #nextPauseMs(hasProgressed: boolean): number | null {
    if (this.#stop === null) {
      return hasProgressed || this.#lanes.some(([head]) => this.#isSuspect(head))
        ? retryPauseMs
        : null;
    }
    const waitMs = this.#stop.retryAfterMs;
    return hasProgressed && waitMs > 0 && waitMs <= quietWaitMsMax ? waitMs : null;
  }

  /** Sends the records of each key until one of them fails. */
  async #runRound(): Promise<void> {
    this.#stop = null;
    this.#errorsInRow = 0;
    // Keys that were not tried yet go first, so failing keys cannot crowd them out.
    const lanes = this.#lanes
      .sort(([a], [b]) => a.attempts.lastRequest - b.attempts.lastRequest)
      .values();
    const work = async (): Promise<void> => {
      for (const lane of lanes) {
        while (lane.length > 0 && this.#stop === null && this.#errorsInRow < errorsInRowMax) {
          await this.#send(lane[0]).catch(error => this.#stopRound(error));
          if (!isFinal(lane[0].attempts.outcome)) break;
          lane.shift();
        }
      }
    };
    await Promise.all(Array.from({ length: concurrency }, work));
    this.#lanes = this.#lanes.filter(lane => lane.length > 0);
  }

  async #send(delivery: Delivery): Promise<void> {
    const { record, attempts } = delivery;
    const history = this.#history;
    attempts.lastRequest = ++history.requests;
    const outcome = await this.#post(record);
    attempts.outcome = outcome;
    if (outcome.type === 'delivered') {
      history.lastSuccess = Math.max(history.lastSuccess, attempts.lastRequest);
      this.#errorsInRow = 0;
      this.#history.hasGivenUp = false;
    } else if (outcome.type === 'busy') {
      this.#stopRound(new RemoteError('down', outcome.reason, outcome.waitMs));
    } else if (outcome.type === 'error') {
      this.#errorsInRow += 1;
      this.#lastReason = outcome.reason;
      attempts.firstFailedAt = Math.min(attempts.firstFailedAt, history.requests);
      if (attempts.failures === 0 || this.#isSuspect(delivery)) attempts.failures += 1;
      if (attempts.failures < triesMax) return;
      attempts.outcome = { type: 'refused', reason: `${outcome.reason} in ${triesMax} tries` };
      this.#history.hasGivenUp = true;
    }
  }

  #stopRound(error: RemoteError): void {
    if (this.#stop === null || error.retryAfterMs > this.#stop.retryAfterMs) this.#stop = error;
  }

  /** Whether the record fails although the service works. */
  #isSuspect({ record, attempts: { outcome, firstFailedAt } }: Delivery): boolean {
    if (outcome?.type !== 'error') return false;
    if (this.#history.lastSuccess > firstFailedAt) return true;
    // The last key of a batch has no later request to compare with, so the earlier ones count.
    // They count for one record only, since the service may have gone down just now.
    return (
      outcome.mayBlameRecord &&
      this.#lanes.length === 1 &&
      !this.#history.hasGivenUp &&
      this.#deliveries.some(
        other => other.record.key !== record.key && other.attempts.outcome?.type === 'delivered',
      )
    );
  }
}

function isFinal(outcome: Outcome | null): boolean {
  return outcome?.type === 'delivered' || outcome?.type === 'refused';
}
