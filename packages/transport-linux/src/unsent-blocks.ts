/** A stream's queue of blocks that are corked, or that the kernel has not taken yet. */
import type { SocketCalls } from './sockets.ts';

export class UnsentBlocks {
  /** Not taken yet. */
  bytes: number;
  /** Above 0, nothing is to be sent. */
  corks: number;
  readonly #blocks: Uint8Array[];
  /** The callback of each block. */
  readonly #dones: ((() => void) | undefined)[];
  /** Bytes of the first block that the kernel has taken. */
  #from: number;

  constructor() {
    this.bytes = 0;
    this.corks = 0;
    this.#blocks = [];
    this.#dones = [];
    this.#from = 0;
  }

  /** @param from bytes already sent; must be 0 unless the backlog is empty */
  add(block: Uint8Array, from: number, done: (() => void) | undefined): void {
    if (from > 0) this.#from = from;
    this.bytes += block.length - from;
    this.#blocks.push(block);
    this.#dones.push(done);
  }

  /** @returns how many bytes the system has taken, or its error */
  write(native: SocketCalls, fd: number): number {
    const blocks = this.#blocks;
    if (blocks.length === 1) return native.write(fd, blocks[0], this.#from);
    return native.writeAll(fd, blocks, this.#from);
  }

  /** Removes sent bytes, and calls `done` for each block that is now complete. */
  taken(bytes: number): void {
    this.bytes -= bytes;
    this.#from += bytes;
    while (this.#blocks.length > 0 && this.#from >= this.#blocks[0].length) {
      this.#from -= this.#blocks[0].length;
      this.#blocks.shift();
      this.#dones.shift()?.();
    }
  }

  /** Gives back everything. */
  drop(): void {
    this.bytes = 0;
    this.#blocks.length = 0;
    for (const done of this.#dones.splice(0)) done?.();
  }
}
