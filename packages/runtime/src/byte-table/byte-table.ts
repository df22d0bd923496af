/**
 * A hash table with byte keys; each entry holds a few numbers and bytes. Millions of long-lived
 * entries fit in a few large typed arrays, which the garbage collector need not scan. Growing and
 * removing work in small steps.
 */
import { Cells } from './cells.ts';
import { headBytes, offsetOf, Pieces, pieceBytesMax } from './pieces.ts';

/** Cells of an entry: those of the table, then the owner's. */
const entryShift = 3;
const scopeCell = 0;
const hashCell = 1;
/** The next entry of the same bucket, or the next unused one. */
const chainCell = 2;
const pieceCell = 3;
const ownCell = 4;

/** Numbers, 32 bits with a sign, that an owner may keep in each entry. */
export const ownNumbers = 4;

/** Before the content of a piece: where in it the key begins, and the key's length, 16 bits each. */
const keyBytes = 4;
const contentAt = headBytes + keyBytes;
/** The longest content of an entry, its key included. */
export const contentBytesMax: number = pieceBytesMax - contentAt;

/** Above this the cells would have no index. */
const entriesMax = 2 ** 28;
/** An emptied table that had more entries than this gives their memory back. */
const entriesKept = 1024;

export class ByteTable {
  /** Where {@link open} has found an entry's content; right until the table changes. */
  bytes: Uint8Array = new Uint8Array(0);
  /** A view of `bytes` as 32-bit words. */
  words: Int32Array = new Int32Array(0);
  /** Where the content begins in {@link bytes}: at a multiple of 4. */
  start = 0;
  /** Set this while a start fills the table. It then grows in large steps, which is faster overall. */
  isLoading = false;
  readonly #seed: number;
  #cells = new Cells();
  #pieces: Pieces = this.#newPieces();
  /**
   * First entry of each bucket. There are as many as there were entries at most, and they grow one
   * by one (linear hashing): bucket `#split` is the next that is divided, and those from 0 to it
   * are already, as if there were twice `#mask + 1`.
   */
  #buckets = new Cells();
  #mask = 0;
  #split = 0;
  #end = 1;
  #free = 0;
  #count = 0;

  /** @param seed any integer; a random one keeps others from choosing keys whose hashes collide */
  constructor(seed: number) {
    this.#seed = seed | 0;
  }

  /** Entries. */
  get count(): number {
    return this.#count;
  }

  /** Every entry is below this, and above 0. */
  get end(): number {
    return this.#end;
  }

  /** Whether 65,536 more are sure to fit: there may be 268 million, with some 30 GiB. */
  get hasRoom(): boolean {
    return this.#count < entriesMax - 65_536 && this.#pieces.hasRoom;
  }

  /** A number of the owner's: 0 in a new entry. Number 0 to 3 of entry 0 may be used as well. */
  number(entry: number, index: number): number {
    return this.#cells.get((entry << entryShift) + ownCell + index);
  }

  setNumber(entry: number, index: number, value: number): void {
    this.#cells.set((entry << entryShift) + ownCell + index, value);
  }

  /** The scope that was passed to {@link add}. */
  scope(entry: number): number {
    return this.#cells.get((entry << entryShift) + scopeCell);
  }

  /** The entry with the key `bytes[start..end)` in a scope, or 0. */
  find(scope: number, bytes: Uint8Array, start: number, end: number): number {
    const cells = this.#cells;
    const hash = this.#hash(scope, bytes, start, end);
    let entry = this.#buckets.get(this.#bucketOf(hash));
    while (entry !== 0) {
      const at = entry << entryShift;
      if (
        cells.get(at + hashCell) === hash &&
        cells.get(at + scopeCell) === scope &&
        this.#hasKey(cells.get(at + pieceCell), bytes, start, end)
      ) {
        return entry;
      }
      entry = cells.get(at + chainCell);
    }
    return 0;
  }

  /**
   * Adds an entry, whose content is its key; {@link find} must not have found it.
   * @param scope any integer: the same key may be there once in each
   * @param end at most 65,535 after `start`
   */
  add(scope: number, bytes: Uint8Array, start: number, end: number): number {
    const entry = this.#newEntry();
    const cells = this.#cells;
    const at = entry << entryShift;
    const hash = this.#hash(scope, bytes, start, end);
    cells.set(at + scopeCell, scope);
    cells.set(at + hashCell, hash);
    for (let index = 0; index < ownNumbers; index += 1) cells.set(at + ownCell + index, 0);
    cells.set(at + pieceCell, this.#pieces.allocate(contentAt + end - start, entry));
    this.open(entry);
    this.words[(this.start - keyBytes) >> 2] = end - start;
    for (let i = start, j = this.start; i < end; i += 1, j += 1) this.bytes[j] = bytes[i];
    this.#count += 1;
    this.#link(entry, hash);
    if (this.#count <= this.#mask + 1 + this.#split) return entry;
    if (this.isLoading) this.#doubleBuckets();
    else this.#addBucket();
    return entry;
  }

  remove(entry: number): void {
    const cells = this.#cells;
    const at = entry << entryShift;
    const next = cells.get(at + chainCell);
    const bucket = this.#bucketOf(cells.get(at + hashCell));
    let previous = this.#buckets.get(bucket);
    if (previous === entry) this.#buckets.set(bucket, next);
    else {
      while (cells.get((previous << entryShift) + chainCell) !== entry) {
        previous = cells.get((previous << entryShift) + chainCell);
      }
      cells.set((previous << entryShift) + chainCell, next);
    }
    cells.set(at + chainCell, this.#free);
    this.#free = entry;
    this.#count -= 1;
    this.#pieces.free(cells.get(at + pieceCell));
    if (this.#count === 0 && this.#end > entriesKept) this.#clear();
  }

  /** Sets {@link bytes}, {@link words} and {@link start} to an entry's content. */
  open(entry: number): void {
    const address = this.#cells.get((entry << entryShift) + pieceCell);
    this.bytes = this.#pieces.bytesAt(address);
    this.words = this.#pieces.wordsAt(address);
    this.start = offsetOf(address) + contentAt;
  }

  /** Where the key begins in the content of the entry that is open. */
  get keyStart(): number {
    return this.words[(this.start - keyBytes) >> 2] >>> 16;
  }

  /** Length of the key of the entry that is open. */
  get keyLength(): number {
    return this.words[(this.start - keyBytes) >> 2] & 0xffff;
  }

  /**
   * Opens `entry` for new content, which is the caller's to write in full, its key included.
   * @param size at most {@link contentBytesMax}
   * @param keyEnd where the key will end, at most 65,535
   */
  rewrite(entry: number, size: number, keyEnd: number): void {
    this.open(entry);
    const { keyLength } = this;
    const room = this.words[(this.start - contentAt) >> 2] - contentAt;
    if (size > room) {
      const cell = (entry << entryShift) + pieceCell;
      this.#pieces.free(this.#cells.get(cell));
      this.#cells.set(cell, this.#pieces.allocate(contentAt + size, entry));
      this.open(entry);
    } else this.#shorten(entry, size);
    this.words[(this.start - keyBytes) >> 2] = ((keyEnd - keyLength) << 16) | keyLength;
  }

  /** Leaves an entry nothing but its key. */
  strip(entry: number): void {
    this.open(entry);
    const { start, keyStart, keyLength } = this;
    this.bytes.copyWithin(start, start + keyStart, start + keyStart + keyLength);
    this.words[(start - keyBytes) >> 2] = keyLength;
    this.#shorten(entry, keyLength);
  }

  #shorten(entry: number, size: number): void {
    const address = this.#cells.get((entry << entryShift) + pieceCell);
    this.#pieces.shorten(address, contentAt + size);
  }

  #hasKey(address: number, bytes: Uint8Array, start: number, end: number): boolean {
    const own = this.#pieces.bytesAt(address);
    const at = offsetOf(address) + contentAt;
    const key = this.#pieces.wordsAt(address)[(at - keyBytes) >> 2];
    if ((key & 0xffff) !== end - start) return false;
    for (let i = start, j = at + (key >>> 16); i < end; i += 1, j += 1) {
      if (bytes[i] !== own[j]) return false;
    }
    return true;
  }

  #hash(scope: number, bytes: Uint8Array, start: number, end: number): number {
    let hash = Math.imul(scope ^ this.#seed, 0x85ebca6b);
    hash ^= hash >>> 15;
    for (let at = start; at < end; at += 1) {
      hash = Math.imul(hash ^ bytes[at], 0x9e3779b1);
      hash ^= hash >>> 15;
    }
    return hash;
  }

  #bucketOf(hash: number): number {
    const bucket = hash & this.#mask;
    return bucket < this.#split ? hash & (2 * this.#mask + 1) : bucket;
  }

  #link(entry: number, hash: number): void {
    const bucket = this.#bucketOf(hash);
    this.#cells.set((entry << entryShift) + chainCell, this.#buckets.get(bucket));
    this.#buckets.set(bucket, entry);
  }

  /** One more bucket takes its part from the one that is next to be divided. */
  #addBucket(): void {
    const divided = this.#split;
    this.#buckets.reach(this.#mask + 1 + divided);
    let entry = this.#buckets.get(divided);
    this.#buckets.set(divided, 0);
    this.#split += 1;
    while (entry !== 0) {
      const next = this.#cells.get((entry << entryShift) + chainCell);
      this.#link(entry, this.#cells.get((entry << entryShift) + hashCell));
      entry = next;
    }
    if (this.#split <= this.#mask) return;
    this.#mask = 2 * this.#mask + 1;
    this.#split = 0;
  }

  /** Links all entries anew, in the order of their memory. A table that grows has no unused entry. */
  #doubleBuckets(): void {
    this.#mask = 2 * this.#mask + 1;
    this.#split = 0;
    for (let bucket = 0; bucket <= this.#mask; bucket += 1) {
      this.#buckets.reach(bucket);
      this.#buckets.set(bucket, 0);
    }
    for (let entry = 1; entry < this.#end; entry += 1) {
      this.#link(entry, this.#cells.get((entry << entryShift) + hashCell));
    }
  }

  #newEntry(): number {
    const entry = this.#free;
    if (entry !== 0) {
      this.#free = this.#cells.get((entry << entryShift) + chainCell);
      return entry;
    }
    this.#cells.reach(((this.#end + 1) << entryShift) - 1);
    this.#end += 1;
    return this.#end - 1;
  }

  #newPieces(): Pieces {
    return new Pieces((entry, address) => {
      this.#cells.set((entry << entryShift) + pieceCell, address);
    });
  }

  #clear(): void {
    for (const part of [this.#cells, this.#pieces, this.#buckets]) part.giveUp();
    this.#cells = new Cells();
    this.#pieces = this.#newPieces();
    this.#buckets = new Cells();
    this.#mask = 0;
    this.#split = 0;
    this.#end = 1;
    this.#free = 0;
  }
}
