/**
 * A pool of blocks for packets that arrive in pieces. Without it, one client that sends large
 * packets would keep the garbage collector busy and delay all others.
 */
import type { FrameMemory } from '@godwit/protocol';
import { newBlock } from '../output/slab-pool.ts';

/** The range of pooled block sizes, as exponents of 2. */
const smallest = 8;
const largest = 20;
/** Upper bound on pooled blocks, in bytes. */
const pooledBytesMax = 8 * 1024 * 1024;

export class ReadMemory implements FrameMemory {
  /** Free blocks, indexed by the exponent of their size. */
  readonly #free: readonly Uint8Array[][];
  #pooledBytes: number;

  constructor() {
    this.#free = Array.from({ length: largest + 1 }, () => []);
    this.#pooledBytes = 0;
  }

  take(size: number): Uint8Array {
    const exponent = 32 - Math.clz32(size - 1);
    if (exponent < smallest || exponent > largest) return new Uint8Array(size);
    const block = this.#free[exponent].pop();
    if (block === undefined) return newBlock(1 << exponent);
    this.#pooledBytes -= block.length;
    return block;
  }

  give(block: Uint8Array): void {
    const { length } = block;
    const exponent = 31 - Math.clz32(length);
    const isOurs = exponent >= smallest && exponent <= largest && length === 1 << exponent;
    if (!isOurs || this.#pooledBytes + length > pooledBytesMax) return;
    this.#pooledBytes += length;
    this.#free[exponent].push(block);
  }
}
