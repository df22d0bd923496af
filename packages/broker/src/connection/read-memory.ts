/**
 * Memory for packets that come in pieces. Made anew for each of them it would have the collector
 * run all the time, and everybody wait for it, while one client sends large ones.
 */
import type { FrameMemory } from '@godwit/protocol';
import { newBlock } from '../output/slab-pool.ts';

/** Smaller and larger blocks are not kept: exponents of 2. */
const smallest = 12;
const largest = 20;
/** Of all blocks that are kept, in bytes. */
const keptBytesMax = 8 * 1024 * 1024;

export class ReadMemory implements FrameMemory {
  /** By the exponent of their size. */
  readonly #free: readonly Uint8Array[][];
  #keptBytes: number;

  constructor() {
    this.#free = Array.from({ length: largest + 1 }, () => []);
    this.#keptBytes = 0;
  }

  take(size: number): Uint8Array {
    const exponent = 32 - Math.clz32(size - 1);
    if (exponent < smallest || exponent > largest) return new Uint8Array(size);
    const block = this.#free[exponent].pop();
    if (block === undefined) return newBlock(1 << exponent);
    this.#keptBytes -= block.length;
    return block;
  }

  give(block: Uint8Array): void {
    const { length } = block;
    const exponent = 31 - Math.clz32(length);
    const isOurs = exponent >= smallest && exponent <= largest && length === 1 << exponent;
    if (!isOurs || this.#keptBytes + length > keptBytesMax) return;
    this.#keptBytes += length;
    this.#free[exponent].push(block);
  }
}
