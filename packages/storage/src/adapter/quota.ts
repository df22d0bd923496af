/** Counts bytes against a bound. */

import { EngineError } from '../engine-error.ts';

/** Fixed overhead per item, so that a byte limit also limits the item count. */
export const ITEM_BYTES = 128;

/** The quota cost of storing `bytes` under `key`. */
export function itemCost(
  bytes: { readonly length: number },
  key: { readonly length: number },
): number {
  return ITEM_BYTES + bytes.length + 2 * key.length;
}

/** A bound in bytes for one kind of data. */
export class Quota {
  /** The quota's name in error messages. */
  readonly name: string;
  readonly bytesMax: number;
  #used = 0;

  constructor(name: string, bytesMax: number) {
    this.name = name;
    this.bytesMax = bytesMax;
  }

  /** Bytes stored or about to be. */
  get used(): number {
    return this.#used;
  }

  /** Bytes left. */
  get free(): number {
    return this.bytesMax - this.#used;
  }

  /** Reserves `bytes`; returns false if they do not fit. */
  take(bytes: number): boolean {
    if (bytes > this.free) return false;
    this.#used += bytes;
    return true;
  }

  /** Counts `bytes` that are already stored, even if they exceed the limit. */
  charge(bytes: number): void {
    this.#used += bytes;
  }

  /** Releases reserved bytes. */
  give(bytes: number): void {
    this.#used -= bytes;
  }

  /** Creates the `full` error for this quota. */
  refusal(): EngineError {
    return new EngineError('full', `${this.name}: ${this.#used} of ${this.bytesMax} bytes in use`);
  }
}
