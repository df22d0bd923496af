/**
 * Rewrites live items so that their segment can be deleted. They go first in their batch, where the
 * state in memory matches exactly what earlier batches stored.
 */

import type { EngineError } from '@godwit/storage';
import { LogWriter } from './log-writer.ts';

/** The store that owns the moved items. */
export interface MoverTarget<Item> {
  /** Whether the item is live: still stored at the address where it was found. */
  counts(item: Item): boolean;
  /** Encodes the item and returns the offset of its bytes in the body. */
  write(to: LogWriter, item: Item): number;
  /** Records the item's new address. */
  stored(item: Item, address: number): void;
}

export class Mover<Item> {
  readonly writer: LogWriter = new LogWriter();
  readonly #target: MoverTarget<Item>;
  #items: readonly Item[] = [];
  #done: PromiseWithResolvers<void> | null = null;
  #taken = false;
  /** The items written, and where. */
  readonly #written: Item[] = [];
  readonly #places: number[] = [];

  constructor(target: MoverTarget<Item>) {
    this.#target = target;
  }

  /** Whether there is something for the next batch. */
  get waiting(): boolean {
    return this.#done !== null;
  }

  /** Whether the current batch includes a move and must therefore be synced. */
  get taken(): boolean {
    return this.#taken;
  }

  /** Moves the items. Resolves when the copies are durable; rejects if they were not moved. */
  move(items: readonly Item[]): Promise<void> {
    this.#items = items;
    this.#done = Promise.withResolvers();
    return this.#done.promise;
  }

  /** Encodes the items that are still live. */
  take(): void {
    this.#taken = this.waiting;
    if (!this.#taken) return;
    for (const item of this.#items) {
      if (!this.#target.counts(item)) continue;
      this.#places.push(this.#target.write(this.writer, item));
      this.#written.push(item);
    }
    this.#items = [];
  }

  /** Records that the moved items are stored in the record body at `bodyAddress`. */
  stored(bodyAddress: number): void {
    for (const [index, item] of this.#written.entries()) {
      // The item may have been removed during the write.
      if (this.#target.counts(item)) this.#target.stored(item, bodyAddress + this.#places[index]);
    }
  }

  /** Ends the move: the items are durable, or `error` says why they did not move. */
  finish(error: EngineError | null): void {
    if (error === null && !this.#taken) return;
    const done = this.#done;
    this.#done = null;
    this.#taken = false;
    this.#items = [];
    this.#written.length = 0;
    this.#places.length = 0;
    this.writer.clear();
    if (error === null) done?.resolve();
    else done?.reject(error);
  }
}
