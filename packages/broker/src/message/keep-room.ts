/**
 * Memory for the messages of one run that are kept: they go to the same sessions, so they are given
 * up at about the same time. Several small ones share a block, for a piece of memory costs more than
 * the copy that goes into it.
 */

/** A message that is left over holds no more than this. */
const blockBytes = 4096;
const none = new Uint8Array(0);

export class KeepRoom {
  /** The block that {@link claim} has found room in. */
  bytes: Uint8Array;
  /** Bytes of the run from the message on that is copied next. */
  left: number;
  #used: number;

  constructor() {
    this.bytes = none;
    this.left = 0;
    this.#used = 0;
  }

  /** @returns where in {@link bytes} there is room for `size` bytes */
  claim(size: number): number {
    if (this.#used + size > this.bytes.length) {
      this.bytes = new Uint8Array(Math.max(size, Math.min(blockBytes, this.left)));
      this.#used = 0;
    }
    const at = this.#used;
    this.#used += size;
    return at;
  }

  /** The run is over: the next one has memory of its own. */
  close(): void {
    this.bytes = none;
    this.#used = 0;
  }
}
