/** A batch of encoded entries for the accept log, with consecutive positions. */

import { LogWriter } from '../log/log-writer.ts';
import { writeEntry } from './accept-items.ts';

export class AcceptBatch {
  readonly writer: LogWriter;
  /** Position of its first entry. */
  readonly first: number;
  /** The log address of the record's body; 0 until the batch is written. */
  bodyAddress = 0;
  /** Set if the batch is a part of a larger one. Only the last part takes marks and is synced. */
  part: 'early' | 'last' | null = null;
  /** Some released entries have lost their bytes, so the batch must not be written as it is. */
  hasHoles = false;
  /** Bytes of the record body that hold entries. */
  #entryBytes = 0;

  /** Shares the buffer of the writer `before` if that has room. */
  constructor(first: number, before: LogWriter | null) {
    this.first = first;
    this.writer = new LogWriter(before);
  }

  /** The number of entries in the batch. */
  get count(): number {
    return this.writer.count;
  }

  get last(): number {
    return this.first + this.writer.count - 1;
  }

  /** Adds an entry and returns its offset in the record body. */
  add(bytes: Uint8Array, start: number, end: number): number {
    return writeEntry(this.writer, bytes, start, end);
  }

  /** Ends the entries: bytes written after this belong to other items. */
  close(): void {
    this.#entryBytes = this.writer.bodyBytes;
  }

  /** Discards everything in the batch except the entries. */
  reduce(): void {
    this.writer.cut(this.#entryBytes);
  }
}
