/**
 * Caches ranges of a log that were written or read. The cache is bounded in bytes and evicts the
 * least recently used range. A written range also goes when all its items are released. The last
 * write stays for a moment, whatever its size.
 */

import { BATCH_BYTES_MAX } from './log-writer.ts';

interface Extent {
  /** The extent covers the log addresses `[from, to)`. */
  readonly from: number;
  to: number;
  /** Not a `Buffer`, because reading its `buffer` for each view would be slow. */
  readonly memory: ArrayBufferLike;
  /** Where `from` is in `memory`. */
  readonly at: number;
  /** Bytes of memory that the extent retains. */
  readonly cost: number;
  usedAt: number;
  /** Items in the extent that are not released; infinite if that is unknown. */
  live: number;
}

export class LogCache {
  readonly #ownBytesMax: number;
  #bytesMax: number;
  /** Cached extents, sorted by address. */
  readonly #extents: Extent[] = [];
  #hot: Extent | null = null;
  /** The extent of the item that was released last. */
  #releasing: Extent | null = null;
  /** The extent written last. It stays until the next write or {@link fit}, even above the bound. */
  #written: Extent | null = null;
  #uses = 0;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#ownBytesMax = bytesMax;
    this.#bytesMax = bytesMax;
  }

  /** Applies a further bound, in place of the last one. @returns the size of the cache, in bytes */
  fit(bytesMax: number): number {
    this.#bytesMax = Math.min(this.#ownBytesMax, bytesMax);
    if (this.#written !== null && this.#written.cost > this.#bytesMax) this.#written = null;
    while (this.#bytes > this.#bytesMax) this.#evict();
    return this.#bytes;
  }

  /** A view of the bytes; null when they are not in memory. */
  find(address: number, length: number): Uint8Array | null {
    const written = this.#written;
    if (written !== null && address >= written.from && address + length <= written.to) {
      return view(written, address, length);
    }
    let extent = this.#hot;
    if (extent === null || address < extent.from || address + length > extent.to) {
      extent = this.#extents[this.#before(address)] ?? null;
      if (extent === null || address + length > extent.to) return null;
      this.#hot = extent;
      this.#use(extent);
    }
    return view(extent, address, length);
  }

  /** Notes that nobody will read the item at `address` again. */
  release(address: number): void {
    let extent = this.#releasing;
    if (extent === null || address < extent.from || address >= extent.to) {
      extent = this.#extents[this.#before(address)] ?? null;
      if (extent === null || address >= extent.to) return;
      this.#releasing = extent;
    }
    extent.live -= 1;
    if (extent.live === 0 && extent !== this.#written) this.#remove(extent);
  }

  /** Size of the cached extent that ends at `address`, or 0. Detects sequential reads. */
  bytesBefore(address: number): number {
    const extent = this.#extents[this.#before(address - 1)];
    return extent === undefined || extent.to !== address ? 0 : extent.to - extent.from;
  }

  /** Caches bytes that were read at address `from`. */
  addRead(from: number, read: Buffer): void {
    // A record that is too large has its small items first. Each would otherwise read it all again.
    const isTooLarge = read.length > this.#bytesMax && read.length > BATCH_BYTES_MAX;
    const bytes = isTooLarge ? Buffer.copyBytesFrom(read, 0, BATCH_BYTES_MAX) : read;
    this.#add({
      from,
      to: from + bytes.length,
      memory: bytes.buffer,
      at: bytes.byteOffset,
      cost: bytes.buffer.byteLength,
      usedAt: 0,
      live: Number.POSITIVE_INFINITY,
    });
  }

  /**
   * Caches `length` bytes of `block` from offset `start`, which were written to address `from`.
   * @param live the number of items in them that will be released
   */
  addWritten(from: number, block: Buffer, start: number, length: number, live: number): void {
    const last = this.#written;
    const memory = block.buffer;
    const at = block.byteOffset + start;
    if (last !== null && last.memory === memory && last.to === from) {
      if (last.at + (last.to - last.from) === at) {
        last.to += length;
        last.live += live;
        return;
      }
    }
    const extent = { from, to: from + length, memory, at, cost: block.length, usedAt: 0, live };
    if (last?.live === 0) this.#remove(last);
    this.#written = extent;
    this.#add(extent);
  }

  #add(extent: Extent): void {
    if (extent.cost > this.#bytesMax) return;
    this.#use(extent);
    const index = this.#before(extent.from) + 1;
    let covered = 0;
    while (this.#extents[index + covered]?.to <= extent.to) covered += 1;
    for (const { cost } of this.#extents.splice(index, covered, extent)) this.#bytes -= cost;
    this.#bytes += extent.cost;
    while (this.#bytes > this.#bytesMax) this.#evict();
  }

  #evict(): void {
    let oldest = 0;
    for (let index = 1; index < this.#extents.length; index += 1) {
      if (this.#extents[index].usedAt < this.#extents[oldest].usedAt) oldest = index;
    }
    this.#remove(this.#extents[oldest]);
  }

  #remove(extent: Extent): void {
    if (this.#hot === extent) this.#hot = null;
    if (this.#releasing === extent) this.#releasing = null;
    const index = this.#extents.indexOf(extent);
    if (index < 0) return;
    this.#extents.splice(index, 1);
    this.#bytes -= extent.cost;
  }

  #use(extent: Extent): void {
    this.#uses += 1;
    extent.usedAt = this.#uses;
  }

  /** The last extent that begins at or before `address`; -1: none. */
  #before(address: number): number {
    let low = -1;
    let high = this.#extents.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (this.#extents[middle].from <= address) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

function view({ memory, at, from }: Extent, address: number, length: number): Uint8Array {
  return new Uint8Array(memory, at + address - from, length);
}
