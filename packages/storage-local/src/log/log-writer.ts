/**
 * Builds a record in memory, leaving room for the header. When the buffer grows, the old buffer is
 * left unchanged, so existing views stay valid.
 */

import { RECORD_HEADER_BYTES } from './log-format.ts';

/** Size of the buffers that records are written into, one after the other. */
const BLOCK_BYTES = 1024 * 1024;

/** Minimum free space in a block for starting a new record. */
const LEFT_BYTES_MIN = 64 * 1024;

/** A batch closes at this size, so that most batches fit in one buffer. */
export const BATCH_BYTES_MAX: number = BLOCK_BYTES - LEFT_BYTES_MIN;

/**
 * With autosave, a full batch sheds its replaced data and goes on, if it then has at most this size and
 * has had at most this many items. Each item keeps some memory of its caller until the write.
 */
export const SHRUNK_BATCH_MAX: { readonly bytes: number; readonly items: number } = {
  bytes: BATCH_BYTES_MAX - LEFT_BYTES_MIN,
  items: 10_000,
};

export class LogWriter {
  /** The item count for the record header. */
  count = 0;
  #bytes: Buffer;
  #start: number;
  #end: number;
  /** The buffer offset up to which this writer may write. */
  #limit: number;
  /** Another record has taken the rest of this buffer. */
  #isFollowed = false;

  /** Shares the buffer of `before` if that is sealed and has room; otherwise uses a new buffer. */
  constructor(before: LogWriter | null = null) {
    const after = before?.roomAfter() ?? { bytes: EMPTY, at: 0 };
    if (after.bytes !== EMPTY) before!.#isFollowed = true;
    this.#bytes = after.bytes;
    this.#start = after.at;
    this.#end = after.at + RECORD_HEADER_BYTES;
    this.#limit = after.bytes.length;
  }

  /** Bytes of the body so far. */
  get bodyBytes(): number {
    return this.#end - this.#start - RECORD_HEADER_BYTES;
  }

  /** The buffer that holds this record, and possibly others. */
  get block(): Buffer {
    return this.#bytes;
  }

  /** Where the record begins in its block. */
  get start(): number {
    return this.#start;
  }

  /** The whole record, its header still to be filled in; valid until `clear`. */
  get record(): Buffer {
    if (this.#bytes === EMPTY) this.#grow(0);
    return this.#bytes.subarray(this.#start, this.#end);
  }

  /**
   * A view of part of the body. It stays valid when the record grows.
   * @throws RangeError outside the body, where the buffer holds other records or uninitialised memory
   */
  view(at: number, length: number): Uint8Array {
    if (!(at >= 0 && at + length <= this.bodyBytes))
      throw new RangeError(
        `${length} bytes at ${at} are outside a record of ${this.bodyBytes} bytes`,
      );
    const from = this.#bytes.byteOffset + this.#start + RECORD_HEADER_BYTES + at;
    return new Uint8Array(this.#bytes.buffer, from, length);
  }

  /** Leaves the rest of the block to the next record. If this record grows later, it moves. */
  seal(): void {
    this.#limit = this.#end;
  }

  /** Truncates the body to `bodyBytes`. */
  cut(bodyBytes: number): void {
    this.#end = this.#start + RECORD_HEADER_BYTES + bodyBytes;
  }

  /** Empties the record in place. Only for a writer that shares no block. */
  clear(): void {
    this.count = 0;
    if (this.#bytes.length > BLOCK_BYTES) {
      this.#bytes = EMPTY;
      this.#start = 0;
    }
    this.#limit = this.#bytes.length;
    this.#end = this.#start + RECORD_HEADER_BYTES;
  }

  u8(value: number): void {
    const at = this.#take(1);
    this.#bytes[at] = value;
  }

  u32(value: number): void {
    const at = this.#take(4);
    this.#bytes.writeUInt32LE(value, at);
  }

  f64(value: number): void {
    const at = this.#take(8);
    this.#bytes.writeDoubleLE(value, at);
  }

  /** Writes a kind, a length and `bytes[start..end)`. Returns the bytes' offset in the body. */
  item(kind: number, bytes: Uint8Array, start: number, end: number): number {
    const length = end - start;
    const head = this.#take(5 + length);
    const target = this.#bytes;
    target[head] = kind;
    target[head + 1] = length;
    target[head + 2] = length >>> 8;
    target[head + 3] = length >>> 16;
    target[head + 4] = length >>> 24;
    const whole = start === 0 && end === bytes.length;
    target.set(whole ? bytes : bytes.subarray(start, end), head + 5);
    return head + 5 - this.#start - RECORD_HEADER_BYTES;
  }

  /** Writes length-prefixed bytes and returns their offset in the body. */
  bytes(value: Uint8Array): number {
    this.u32(value.length);
    const at = this.#take(value.length);
    this.#bytes.set(value, at);
    return at - this.#start - RECORD_HEADER_BYTES;
  }

  text(value: string): void {
    const length = Buffer.byteLength(value);
    this.u32(length);
    const at = this.#take(length);
    this.#bytes.write(value, at, length, 'utf8');
  }

  /**
   * Where a record that follows may be written. A buffer's rest is lent only once, although a record
   * is sealed again after a full disk. The block of a large record is not shared.
   */
  roomAfter(): { readonly bytes: Buffer; readonly at: number } | null {
    if (this.#isFollowed || this.#bytes.length > BLOCK_BYTES) return null;
    const sealed = this.#limit === this.#end;
    if (!sealed || this.#bytes.length - this.#end < LEFT_BYTES_MIN) return null;
    return { bytes: this.#bytes, at: this.#end };
  }

  #take(length: number): number {
    if (this.#end + length > this.#limit) this.#grow(length);
    const at = this.#end;
    this.#end += length;
    return at;
  }

  #grow(length: number): void {
    const used = this.#end - this.#start;
    const needed = used + length;
    // The spare room saves a second copy when marks follow a large entry.
    const size = needed <= BLOCK_BYTES ? BLOCK_BYTES : Math.max(needed + LEFT_BYTES_MIN, 2 * used);
    const larger = Buffer.allocUnsafeSlow(size);
    larger.set(this.#bytes.subarray(this.#start, this.#end));
    this.#bytes = larger;
    this.#start = 0;
    this.#end = used;
    this.#limit = size;
    this.#isFollowed = false;
  }
}

const EMPTY = Buffer.alloc(0);
