/**
 * Takes the records of one batch to the target, in as many writes as the evidence calls for. A dead
 * letter is stored before the target's position moves past it, so a crash cannot lose it.
 */
import { type Clock, sleep } from '@godwit/runtime';
import type { Outcome, Position, Refusal, Target } from '../remotes/remote.ts';
import { PartialWrite, RemoteError } from '../remotes/remote-error.ts';
import type { BuiltRecord, Failure } from './batch-builder.ts';
import { type Evidence, failureOf, type Hold } from './evidence.ts';

/** The pause before suspects are tried again while the target works. */
const retryPauseMs = 200;
/** A longer pause that the remote asks for is reported as an outage. */
const quietWaitMsMax = 10_000;

/** The batch cannot go on. It is read again after a pause, with the messages that came meanwhile. */
export class Held extends RemoteError {
  readonly hold: Hold;

  constructor(hold: Hold, kind: RemoteError['kind'] = 'down') {
    super(kind, hold.streak === null ? hold.reason : `${hold.streak}: ${hold.reason}`);
    this.hold = hold;
  }
}

export interface DeliveryParts {
  readonly target: Target;
  readonly evidence: Evidence;
  readonly clock: Clock;
  /** Aborts when no new write may start. */
  readonly signal: AbortSignal;
  /** Stores dead letters. Their messages are `isDead` from then on. */
  bury(failures: readonly Failure[]): Promise<void>;
  isDead(record: BuiltRecord): boolean;
  /** All messages up to `number` are stored or dead, although the batch is not finished. */
  onProgress(number: number): Promise<void>;
}

export class Delivery {
  /** The oldest record of the latest write that is not known to be stored. */
  current: BuiltRecord | undefined;
  readonly #parts: DeliveryParts;
  #after: Position | null;

  /** @param stored how far the target has stored this flow's messages; null if it does not say */
  constructor(parts: DeliveryParts, stored: Position | null) {
    this.#parts = parts;
    this.#after = stored;
  }

  /** Resolves when each record is stored or dead. @throws Held, or the error of the target */
  async deliver(records: readonly BuiltRecord[], upTo: Position): Promise<void> {
    if (this.#parts.target.position !== undefined) await this.#transact(records, upTo);
    else await this.#writeInRounds(records, upTo);
    this.current = undefined;
  }

  /** For a target that stores a write as a whole, with its position. */
  async #transact(all: readonly BuiltRecord[], upTo: Position): Promise<void> {
    const { target, evidence, bury, isDead } = this.#parts;
    const records = all.filter(record => !isDead(record));
    let isReviewed = false;
    const review = async (refusals: readonly Refusal[]): Promise<void> => {
      const hold = evidence.judgeTransaction(outcomesOf(records, refusals));
      if (hold !== null) throw new Held(hold, 'failed');
      await bury(refusals.map(failureOf));
      isReviewed = true;
      if (records.filter(isDead).length > refusals.length) {
        throw new RemoteError('refused', 'a dead letter has records that were not refused');
      }
    };
    this.current = records[0];
    try {
      const refusals = await target.write(records, this.#after, upTo, review);
      this.#after = upTo;
      await bury(refusals.map(failureOf));
      if (!isReviewed) evidence.accept(records);
    } catch (error) {
      if (!isRefusal(error) || records.length === 0) throw error;
      // The target did not say which record it refuses, so the batch is halved.
      const half = isReviewed ? 0 : middleOf(records);
      if (half > 0) await this.#transact(records.slice(0, half), records[half - 1].position);
      else if (!isReviewed)
        await review(records.map(record => ({ record, reason: error.message })));
      await this.#transact(records.slice(half), upTo);
    }
  }

  /** For a target that stores records one by one. Each round tries the suspects, then new records. */
  async #writeInRounds(batch: readonly BuiltRecord[], upTo: Position): Promise<void> {
    let records = batch;
    const { evidence, isDead, onProgress, clock, signal } = this.#parts;
    const open = (): BuiltRecord[] =>
      records.filter(record => !isDead(record) && !evidence.isStored(record));
    for (;;) {
      const { progress } = evidence;
      const isFirst = evidence.isEmpty;
      const suspects =
        isFirst || evidence.defersSuspects(open()) ? [] : evidence.suspectsOf(open());
      let error = suspects.length === 0 ? null : await this.#send(suspects, records, upTo);
      if (error?.canContinue !== false) {
        error =
          (await this.#send(isFirst ? open() : evidence.nextOf(open()), records, upTo)) ?? error;
      }
      // A batch that was stored whole in its first write leaves no evidence.
      const isWhole = error === null && evidence.isEmpty && evidence.progress === progress;
      const left = isWhole ? [] : open();
      if (left.length === 0) return;
      this.current = left[0];
      const hasProgressed = evidence.progress > progress;
      const { number } = left[0].message;
      if (hasProgressed) {
        await onProgress(number - 1);
        records = records.filter(({ message }) => message.number >= number);
      }
      await sleep(clock, this.#pauseMs(error, left, hasProgressed), signal);
      signal.throwIfAborted();
    }
  }

  /** The pause before the next round. Throws if another round would tell nothing new. */
  #pauseMs(
    error: PartialWrite | null,
    left: readonly BuiltRecord[],
    hasProgressed: boolean,
  ): number {
    const { evidence } = this.#parts;
    if (error?.canContinue === false) {
      const waitMs = error.retryAfterMs;
      if (hasProgressed && waitMs > 0 && waitMs <= quietWaitMsMax) return waitMs;
      throw error;
    }
    // After a timeout the flow reads ahead, so that later batches do not wait for the next try too.
    const goesOn = !evidence.takeNewTimeout() && (hasProgressed || evidence.isTargetWorking);
    const hold = goesOn ? null : evidence.holdOf(left);
    if (hold !== null) throw new Held(hold, error?.kind);
    return error === null ? 0 : retryPauseMs;
  }

  /** Writes some records of the batch and has them judged. Returns the error of a partial write. */
  async #send(
    records: readonly BuiltRecord[],
    batch: readonly BuiltRecord[],
    upTo: Position,
  ): Promise<PartialWrite | null> {
    const { target, evidence, bury, clock } = this.#parts;
    if (records.length === 0) return null;
    let outcomes: readonly Outcome[];
    let partial: PartialWrite | null = null;
    this.current ??= records[0];
    const startMs = clock.monotonicMs();
    try {
      const refusals = await target.write(records, this.#after, upTo);
      this.#after = upTo;
      if (refusals.length === 0 && evidence.isEmpty && records.length === batch.length) {
        evidence.accept(records);
        return null;
      }
      outcomes = outcomesOf(records, refusals);
    } catch (error) {
      if (error instanceof PartialWrite) [outcomes, partial] = [error.outcomes, error];
      else if (!isRefusal(error)) throw error;
      else if (records.length === 1) outcomes = [{ record: records[0], reason: error.message }];
      else return await this.#send(records.slice(0, records.length >> 1), batch, upTo);
    }
    await bury(evidence.judgeRecords(outcomes, batch, { startMs, endMs: clock.monotonicMs() }));
    return partial;
  }
}

function isRefusal(error: unknown): error is RemoteError {
  return error instanceof RemoteError && error.kind === 'refused';
}

function outcomesOf(records: readonly BuiltRecord[], refusals: readonly Refusal[]): Outcome[] {
  const refused = new Map(refusals.map(refusal => [refusal.record, refusal]));
  return records.map(record => refused.get(record) ?? { record });
}

/** The start of a message near the middle; 0 if all records are of one message. */
function middleOf(records: readonly BuiltRecord[]): number {
  const { message } = records[records.length >> 1];
  const start = records.findIndex(record => record.message === message);
  return start > 0
    ? start
    : Math.max(
        0,
        records.findIndex(record => record.message !== message),
      );
}
