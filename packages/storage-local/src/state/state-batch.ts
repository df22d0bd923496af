/**
 * A batch of encoded puts and removals for the state log, in call order. All puts share one
 * promise, and all removals share another.
 */

import type { EngineError } from '@godwit/storage';
import { BATCH_BYTES_MAX, LogWriter, SHRUNK_BATCH_MAX } from '../log/log-writer.ts';
import type { HeldValues } from './held-values.ts';
import { writePut, writeRemove } from './state-items.ts';
import { Code } from './state-store.ts';

/**
 * A crash leaves all of a batch or none, so an import of users gets a larger one. It still fits
 * into the cache of the state log.
 */
const USERS_BYTES_MAX = 3.5 * 1024 * 1024;

/** One put or removal. */
interface Change {
  readonly held: HeldValues;
  readonly key: string;
  /** Where the value is in the body; −1: removed. */
  readonly at: number;
  readonly length: number;
}

export class StateBatch {
  readonly writer: LogWriter = new LogWriter();
  #changes: Change[] = [];
  /** The number of puts that {@link shrink} has dropped. */
  #dropped = 0;
  /** The batch stays full, because {@link shrink} has left too little room. */
  #isClosed = false;
  #added: PromiseWithResolvers<void> | null = null;
  #removed: PromiseWithResolvers<void> | null = null;

  /** Whether the next change of this table needs a new batch. */
  isFullFor({ code }: HeldValues): boolean {
    return (
      this.#isClosed ||
      this.writer.bodyBytes >= (code === Code.users ? USERS_BYTES_MAX : BATCH_BYTES_MAX)
    );
  }

  /** Whether the batch contains a put, as opposed to only removals. */
  get adds(): boolean {
    return this.#added !== null;
  }

  put(held: HeldValues, key: string, value: Uint8Array): Promise<void> {
    const at = writePut(this.writer, held.code, key, value);
    this.#changes.push({ held, key, at, length: value.length });
    this.#added ??= Promise.withResolvers();
    return this.#added.promise;
  }

  remove(held: HeldValues, key: string): Promise<void> {
    writeRemove(this.writer, held.code, key);
    this.#changes.push({ held, key, at: -1, length: 0 });
    this.#removed ??= Promise.withResolvers();
    return this.#removed.promise;
  }

  /**
   * Drops the changes if together they change nothing, such as a will and its withdrawal. All
   * earlier batches must be stored. The callers are still notified.
   */
  dropIfWithoutEffect(): void {
    if (this.#added === null || this.#changes.at(-1)!.at >= 0) return;
    const removed = new Map<string, HeldValues>();
    for (const { held, key, at } of this.#changes.toReversed()) {
      if (at < 0 ? held.has(key) : removed.get(key) !== held) return;
      removed.set(key, held);
    }
    this.#giveUpPuts();
    this.#changes = [];
    this.writer.clear();
  }

  /** Drops each put that a later change of its key replaces. */
  dropReplaced(): void {
    const later = new Set<string>();
    const kept: [Change, Uint8Array | null][] = [];
    for (const change of this.#changes.toReversed()) {
      const { held, key, at, length } = change;
      const name = `${held.code} ${key}`;
      if (at >= 0 && later.has(name)) held.giveUp(key, length);
      else kept.push([change, at < 0 ? null : this.writer.view(at, length).slice()]);
      later.add(name);
    }
    this.writer.clear();
    this.#changes = [];
    for (const [{ held, key }, value] of kept.reverse())
      void (value === null ? this.remove(held, key) : this.put(held, key, value));
  }

  /** Makes room in a full batch by dropping its replaced puts. */
  shrink(): void {
    const count = this.#changes.length;
    if (this.#isClosed || this.#dropped + count > SHRUNK_BATCH_MAX.items) return;
    this.dropReplaced();
    this.#dropped += count - this.#changes.length;
    this.#isClosed = this.writer.bodyBytes > SHRUNK_BATCH_MAX.bytes;
  }

  #giveUpPuts(): void {
    for (const { held, key, at, length } of this.#changes) if (at >= 0) held.giveUp(key, length);
  }

  /** Handles a full disk: rejects the puts with `error` and keeps the removals. */
  refuse(error: EngineError): void {
    const removals = this.#changes.filter(({ at }) => at < 0);
    this.#giveUpPuts();
    this.#changes = removals;
    this.writer.clear();
    for (const { held, key } of removals) writeRemove(this.writer, held.code, key);
    this.#added?.reject(error);
    this.#added = null;
  }

  /** Updates the indexes once the batch's body is stored at `bodyAddress`. */
  stored(bodyAddress: number): void {
    for (const { held, key, at, length } of this.#changes) {
      if (at < 0) held.removed(key);
      else held.stored(key, bodyAddress + at, length);
    }
  }

  /** Empties the batch. */
  clear(): void {
    this.writer.clear();
    this.#changes.length = 0;
    this.#dropped = 0;
    this.#isClosed = false;
    this.#added = null;
    this.#removed = null;
  }

  /** Rejects the callers' promises with `error`, or resolves them (durable) if it is null. */
  finish(error: EngineError | null): void {
    for (const told of [this.#added, this.#removed]) {
      if (error === null) told?.resolve();
      else told?.reject(error);
    }
  }
}
