/**
 * Writes the batches of one connection and finds the records that the target refuses. A dead letter
 * is stored before the target's position moves past it, so a crash cannot lose it.
 */
import type { Position, Refusal, Target } from '../remotes/remote.ts';
import { RemoteError } from '../remotes/remote-error.ts';
import { digest, evictOldest } from '../rules/throttle.ts';
import { type Batch, type BuiltRecord, deadLetter, type RuleParts } from './batch-builder.ts';
import type { DeadLetter, FlowPort, KeyHistory } from './flow-port.ts';
import { RefusalStreak } from './refusal-streak.ts';

export interface BatchWriterParts extends RuleParts {
  readonly target: Target;
  readonly port: FlowPort;
  readonly histories: Map<string, KeyHistory>;
  readonly hideSecret: (text: string) => string;
}

export class BatchWriter {
  readonly #parts: BatchWriterParts;
  #after: Position | null;
  /** The refused records of the current batch. */
  readonly #refused = new Set<object>();
  readonly #streak = new RefusalStreak();
  #pauseReason: string | null = null;

  constructor(parts: BatchWriterParts, stored: Position | null) {
    this.#parts = parts;
    this.#after = stored;
  }

  /** @param isStored the target has the whole batch already */
  async write(batch: Batch, isStored: boolean): Promise<void> {
    const { port, throttle, target } = this.#parts;
    const { filtered, loop, upTo } = batch;
    const records = this.#withoutOutdated(batch);
    this.#refused.clear();
    await this.#bury(batch.dead);
    const isNeeded = records.length > 0 || (target.position !== undefined && !isStored);
    if (isNeeded) await this.#writeOrHalve(records, upTo);
    const written = batch.present.concat(records).filter(record => !this.#refused.has(record));
    await port.done(
      upTo.number,
      { done: written.length, filtered, loop },
      this.#noteWritten(written),
    );
    throttle.commit(upTo.number);
    await this.#pauseIfBlamed();
  }

  async #writeOrHalve(records: readonly BuiltRecord[], upTo: Position): Promise<void> {
    await this.#pauseIfBlamed();
    try {
      const refusals = await this.#parts.target.write(records, this.#after, upTo);
      this.#after = upTo;
      await this.#refuse(refusals, records);
    } catch (error) {
      const isRefusal = error instanceof RemoteError && error.kind === 'refused';
      if (!isRefusal || records.length === 0) throw error;
      const half = Math.ceil(records.length / 2);
      if (records.length === 1)
        await this.#refuse([{ record: records[0], reason: error.message }], records);
      else await this.#writeOrHalve(records.slice(0, half), records[half - 1].position);
      await this.#writeOrHalve(records.slice(half), upTo);
    }
  }

  async #refuse(refusals: readonly Refusal[], tried: readonly BuiltRecord[]): Promise<void> {
    const { throttle, hideSecret } = this.#parts;
    const letters = refusals.map(({ record, reason }) => {
      this.#refused.add(record);
      throttle.forget(record.key);
      const letter = deadLetter((record as BuiltRecord).message, record.key, hideSecret(reason));
      this.#streak.refused(record.key, letter.packet.length);
      return letter;
    });
    await this.#bury(letters.sort((a, b) => a.number - b.number));
    for (const record of tried) if (!this.#refused.has(record)) this.#streak.accepted(record.key);
    if (this.#streak.blamesTarget) {
      this.#pauseReason = `the target refused ${this.#streak.length} messages in a row: ${letters.at(-1)?.reason}`;
    }
  }

  async #pauseIfBlamed(): Promise<void> {
    if (this.#pauseReason === null) return;
    await this.#parts.port.pause(this.#pauseReason);
    throw new RemoteError('failed', this.#pauseReason);
  }

  async #bury(letters: readonly DeadLetter[]): Promise<void> {
    if (letters.length === 0) return;
    const { port, histories } = this.#parts;
    await port.bury(letters);
    for (const { key, origin } of letters) {
      const { dead = 0, written = 0 } = histories.get(key) ?? {};
      histories.set(key, { dead: Math.max(dead, origin), written });
      evictOldest(histories);
    }
  }

  /** A retry that would replace a newer value becomes a dead letter again. */
  #withoutOutdated({ records, present, dead }: Batch): BuiltRecord[] {
    const { rule, histories } = this.#parts;
    if (records.every(({ message }) => message.origin === message.number)) return records;
    const newest = new Map(present.map(({ key, message }) => [key, message.origin]));
    return records.filter(({ key, message }) => {
      if (!rule.replaces(message)) return true;
      const written = Math.max(newest.get(key) ?? 0, histories.get(digest(key))?.written ?? 0);
      newest.set(key, Math.max(written, message.origin));
      if (message.origin === message.number || written <= message.origin) return true;
      dead.push(deadLetter(message, key, 'not retried: its key has a newer value'));
      return false;
    });
  }

  #noteWritten(records: readonly BuiltRecord[]): [string, number][] {
    const { rule, histories } = this.#parts;
    const notes = new Map<string, number>();
    for (const { key, message } of histories.size === 0 ? [] : records) {
      const history = rule.replaces(message) ? histories.get(digest(key)) : undefined;
      if (history === undefined || history.written > Math.min(history.dead, message.origin))
        continue;
      history.written = message.origin;
      notes.set(digest(key), message.origin);
    }
    return [...notes];
  }
}
