/** A first-in, first-out queue of bytes in one growing buffer. */
const empty = new Uint8Array();

export class ByteQueue {
  #buffer: Uint8Array = empty;
  #start = 0;
  #end = 0;
  readonly #blockBytes: number;

  /** @param blockBytes the least that it allocates, and the most that it keeps while empty */
  constructor(blockBytes = 0) {
    this.#blockBytes = blockBytes;
  }

  get length(): number {
    return this.#end - this.#start;
  }

  /** Copies `bytes` to the end of the queue. */
  push(bytes: Uint8Array): void {
    if (this.#end + bytes.length > this.#buffer.length) {
      const { length } = this;
      const grown = Buffer.allocUnsafeSlow(Math.max(this.#blockBytes, 2 * length + bytes.length));
      grown.set(this.peek());
      this.#buffer = grown;
      this.#start = 0;
      this.#end = length;
    }
    this.#buffer.set(bytes, this.#end);
    this.#end += bytes.length;
  }

  /** All queued bytes, without removing them. */
  peek(): Uint8Array {
    return this.#buffer.subarray(this.#start, this.#end);
  }

  /** Removes and returns up to `bytesMax` bytes. The queue never overwrites them. */
  take(bytesMax: number = this.length): Uint8Array {
    const bytes = this.#buffer.subarray(this.#start, Math.min(this.#end, this.#start + bytesMax));
    this.#start += bytes.length;
    if (this.#start === this.#end && this.#buffer.length > this.#blockBytes) {
      this.#buffer = empty;
      this.#start = 0;
      this.#end = 0;
    }
    return bytes;
  }
}
