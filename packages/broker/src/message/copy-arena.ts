/**
 * Allocates memory for the kept messages of one run. Small messages share a block, because an
 * allocation costs more than the copy. They go to the same sessions, so they are freed at about the
 * same time.
 */

/** The size of a shared block, and so the most memory that one small message can keep alive. */
const blockBytes = 4096;
const none = new Uint8Array(0);

export class CopyArena {
  /** The block of the last {@link claim}. */
  bytes: Uint8Array;
  /** Bytes left in the run, including the next message to be copied. */
  left: number;
  #used: number;

  constructor() {
    this.bytes = none;
    this.left = 0;
    this.#used = 0;
  }

  /** Reserves `size` bytes. @returns their offset in {@link bytes} */
  claim(size: number): number {
    if (this.#used + size > this.bytes.length) {
      this.bytes = new Uint8Array(Math.max(size, Math.min(blockBytes, this.left)));
      this.#used = 0;
    }
    const at = this.#used;
    this.#used += size;
    return at;
  }

  /** Ends the run, so that the next one starts a new block. */
  close(): void {
    this.bytes = none;
    this.#used = 0;
  }
}
