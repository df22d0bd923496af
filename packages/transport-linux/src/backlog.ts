/** What a stream has written and the system has not taken, or is held back; first in, first out. */
import type { SocketCalls } from './sockets.ts';

export class Backlog {
  /** Not taken yet. */
  bytes: number;
  /** Above 0, nothing is to be sent. */
  corks: number;
  readonly #blocks: Uint8Array[];
  /** As many as blocks. */
  readonly #dones: ((() => void) | undefined)[];
  /** Of the first block, what is taken. */
  #from: number;

  constructor() {
    this.bytes = 0;
    this.corks = 0;
    this.#blocks = [];
    this.#dones = [];
    this.#from = 0;
  }

  /** @param from what has been taken of it; not 0 only for the first */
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

  /** Counts off what was taken, and gives back the blocks of which that was the rest. */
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
