/** Tracks which marks of the accept log are dirty, and where each mark's last value is stored. */

import type { LogWriter } from '../log/log-writer.ts';
import type { SegmentSet } from '../log/segment-set.ts';
import { MARK_BYTES, writeForgotten, writeMark } from './accept-items.ts';

export const MARK_BYTES_MAX = 65_536;

/** A mark's last value. */
interface StoredMark {
  address: number;
  length: number;
}

export class MarkBook {
  readonly set: SegmentSet;
  /** Encodes a mark's present value. */
  onMark: (key: number, into: Uint8Array) => number = noEncoder;
  readonly #stored = new Map<number, StoredMark>();
  readonly #scratch = new Uint8Array(MARK_BYTES_MAX);
  #dirty = new Set<number>();
  #forgotten = new Set<number>();
  /** Addresses, by key, of the marks that must move out of a segment being cleaned. */
  readonly #moving = new Map<number, number>();
  /** Key, offset in the body (−1: forgotten) and length of each mark of the batch under way. */
  readonly #written: number[] = [];
  #bytes = 0;

  constructor(set: SegmentSet) {
    this.set = set;
  }

  /** Whether there are changes that were not written. */
  get dirty(): boolean {
    return this.#dirty.size > 0;
  }

  /** Bytes that the stored values take. */
  get bytes(): number {
    return this.#bytes;
  }

  touch(key: number): void {
    this.#dirty.add(key);
    if (this.#forgotten.size > 0) this.#forgotten.delete(key);
  }

  forget(key: number): void {
    this.#dirty.add(key);
    this.#forgotten.add(key);
  }

  /** Writes all changes. */
  write(to: LogWriter): void {
    if (this.#moving.size > 0) this.#touchMoving();
    const keys = this.#dirty;
    const forgotten = this.#forgotten;
    if (keys.size === 0) return;
    // Marks that the encoder touches during this loop go into the next batch.
    this.#dirty = new Set();
    if (forgotten.size > 0) this.#forgotten = new Set();
    for (const key of keys) {
      if (forgotten.has(key)) {
        writeForgotten(to, key);
        this.#written.push(key, -1, 0);
        continue;
      }
      const length = this.onMark(key, this.#scratch);
      if (!(length >= 0 && length <= MARK_BYTES_MAX)) {
        throw new RangeError(
          `mark ${key} is of ${length} bytes, markBytesMax is ${MARK_BYTES_MAX}`,
        );
      }
      this.#written.push(key, writeMark(to, key, this.#scratch, length), length);
    }
  }

  /** Makes the marks of a batch that did not reach the disk dirty again. */
  takeBack(): void {
    const written = this.#written;
    for (let at = 0; at < written.length; at += 3) {
      const key = written[at];
      if (this.#dirty.has(key)) continue;
      if (written[at + 1] < 0) this.forget(key);
      else this.touch(key);
    }
    written.length = 0;
  }

  /** Records that the batch's marks are stored in the record body at `bodyAddress`. */
  stored(bodyAddress: number): void {
    const written = this.#written;
    for (let at = 0; at < written.length; at += 3) {
      const offset = written[at + 1];
      if (offset < 0) this.removed(written[at]);
      else this.put(written[at], bodyAddress + offset, written[at + 2]);
    }
    // Setting the length to 0 would free the array's memory in every batch.
    while (written.length > 0) written.pop();
  }

  /** Records the address of a mark's latest value. */
  put(key: number, address: number, length: number): void {
    const stored = this.#stored.get(key);
    this.#bytes += length;
    this.set.count(address, 1);
    if (stored === undefined) {
      this.#stored.set(key, { address, length });
      this.#bytes += MARK_BYTES;
      return;
    }
    this.set.count(stored.address, -1);
    this.#bytes -= stored.length;
    stored.address = address;
    stored.length = length;
  }

  removed(key: number): void {
    const stored = this.#stored.get(key);
    if (stored === undefined) return;
    this.#stored.delete(key);
    this.#bytes -= stored.length + MARK_BYTES;
    this.set.count(stored.address, -1);
  }

  /** Schedules a rewrite, and returns true, if the mark's last value is at `address`. */
  moveFrom(key: number, address: number): boolean {
    if (this.#stored.get(key)?.address !== address) return false;
    this.#moving.set(key, address);
    return true;
  }

  /** Makes the moving marks dirty. Done late, since the previous batch may have rewritten them. */
  #touchMoving(): void {
    for (const [key, address] of this.#moving) {
      if (this.#stored.get(key)?.address === address) this.#dirty.add(key);
    }
    this.#moving.clear();
  }
}

function noEncoder(): number {
  throw new Error('onMark was not called');
}
