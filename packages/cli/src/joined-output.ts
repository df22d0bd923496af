/** Joins small writes, because each write to a file or a pipe is a system call of its own. */
import { once } from 'node:events';
import type { Writable } from 'node:stream';
import { systemClock } from '@godwit/runtime';

const joinedBytesMax = 64 * 1024;

export class JoinedOutput {
  readonly #output: Writable;
  #parts: Uint8Array[] = [];
  #length = 0;
  #isScheduled = false;
  /** The output has failed, as when the reader of a pipe has left. It takes nothing more. */
  isGone = false;

  constructor(output: Writable) {
    this.#output = output.on('error', () => {
      this.isGone = true;
    });
  }

  /**
   * Writes the bytes by the end of this turn of the event loop.
   * @returns a promise while the output takes no more; it also resolves if the output fails
   */
  write(bytes: Uint8Array): Promise<unknown> | undefined {
    this.#parts.push(bytes);
    this.#length += bytes.length;
    if (this.#length >= joinedBytesMax || this.#output.writableNeedDrain) return this.flush();
    this.#schedule();
    return undefined;
  }

  /** Writes at once. @returns as {@link write} does */
  flush(): Promise<unknown> | undefined {
    this.#writeParts();
    const output = this.#output;
    const isFull = output.writableNeedDrain && !this.isGone;
    return isFull ? once(output, 'drain').catch(() => {}) : undefined;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    systemClock.defer(() => {
      this.#isScheduled = false;
      this.#writeParts();
    });
  }

  #writeParts(): void {
    if (this.#parts.length > 0 && !this.isGone) this.#output.write(Buffer.concat(this.#parts));
    [this.#parts, this.#length] = [[], 0];
  }
}
