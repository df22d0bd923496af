/** Loads the accept log of earlier runs: each entry once, and the last value of each mark. */

import type { Clock } from '@godwit/runtime';
import type { AcceptLogVisitor } from '@godwit/storage';
import type { FoundRecord } from '../log/segment-scan.ts';
import type { SegmentSet } from '../log/segment-set.ts';
import { type RecordVisitor, readRecord } from './accept-items.ts';
import type { EntryIndex } from './entry-index.ts';
import { MARK_BYTES_MAX, type MarkBook } from './mark-book.ts';

/** The event loop gets a turn after this many marks. */
const MARKS_PER_TURN = 16_384;

export interface AcceptLoaderOptions {
  readonly set: SegmentSet;
  readonly index: EntryIndex;
  readonly marks: MarkBook;
  readonly visitor: AcceptLogVisitor;
  /** Called for each loaded entry that has a holder, with its length in bytes. */
  readonly onHeld: (length: number) => void;
}

export class AcceptLoader implements RecordVisitor {
  readonly #options: AcceptLoaderOptions;
  /** Positions of moved entries that were released; a later record may repeat them. */
  readonly #gone = new Set<number>();
  /** The last value of each mark, in Latin-1. A short string is much smaller than a typed array. */
  readonly #values = new Map<number, string>();
  #body: Buffer = Buffer.alloc(0);
  #bodyAddress = 0;

  constructor(options: AcceptLoaderOptions) {
    this.#options = options;
  }

  /** Replays one record. */
  record(record: FoundRecord, bodyAddress: number): void {
    this.#body = record.body;
    this.#bodyAddress = bodyAddress;
    readRecord(record, this);
  }

  /** To be called after the last record. */
  async finish(clock: Clock): Promise<void> {
    let count = 0;
    const bytes = new Uint8Array(MARK_BYTES_MAX);
    for (const [key, value] of this.#values) {
      for (let i = 0; i < value.length; i += 1) bytes[i] = value.charCodeAt(i);
      this.#options.visitor.mark(key, bytes.subarray(0, value.length));
      if (++count % MARKS_PER_TURN === 0) await new Promise<void>(next => clock.defer(next));
    }
  }

  entry(position: number, at: number, length: number, moved: boolean): void {
    const { index, set, visitor, onHeld } = this.#options;
    const address = this.#bodyAddress + at;
    const before = index.addressOf(position);
    if (before >= 0) {
      set.count(before, -1);
      set.count(address, 1);
      index.move(position, address);
      return;
    }
    // Skip a moved entry if its original or an earlier copy was already loaded and released.
    if (moved && (position >= set.oldest.sequence || this.#gone.has(position))) return;
    const holders = visitor.entry(position, this.#bytes(at, length));
    if (holders > 0) {
      index.add(position, address, length, holders);
      set.count(address, 1);
      onHeld(length);
    } else if (moved) {
      this.#gone.add(position);
    }
  }

  mark(key: number, at: number, length: number): void {
    this.#options.marks.put(key, this.#bodyAddress + at, length);
    this.#options.visitor.earlyMark?.(key, this.#bytes(at, length));
    this.#values.set(key, this.#body.toString('latin1', at, at + length));
  }

  forgotten(key: number): void {
    this.#options.marks.removed(key);
    this.#values.delete(key);
  }

  #bytes(at: number, length: number): Uint8Array {
    const { buffer, byteOffset } = this.#body;
    return new Uint8Array(buffer, byteOffset + at, length);
  }
}
