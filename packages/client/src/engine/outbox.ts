/**
 * Batches outgoing bytes. The packets of one tick are written together, and the next batch collects
 * while the transport is busy.
 */
import { writeBufferBytesMax } from '../limits.ts';
import type { ClientStream } from '../network/transport.ts';
import type { Session } from './session.ts';

/** The writing side of one stream. It writes only after the session's changes are stored. */
export class Outbox {
  /** The time of the last write, on the monotonic clock. */
  declare writtenAt: number;
  readonly #session: Session;
  readonly #stream: ClientStream;
  #filling: Uint8Array = new Uint8Array();
  #filled = 0;
  /** The buffer of the previous write. It takes the place of `#filling` at the next flush. */
  #spare: Uint8Array = new Uint8Array();
  /** The start of the next write: large payloads, and the parts of `#filling` between them. */
  #parts: Uint8Array[] = [];
  /** Bytes of `#filling` that are already in `#parts`. */
  #cut = 0;
  #isWriting = false;
  #isClosed = false;
  /** Callbacks in the order of their packets. */
  readonly #waiters: (() => void)[] = [];

  constructor(session: Session, stream: ClientStream) {
    this.#session = session;
    this.#stream = stream;
    this.writtenAt = session.clock.monotonicMs();
  }

  /**
   * Appends a copy of `bytes`, then `payload` without copying it. Calls `onTaken` when the
   * transport has them, unless the outbox is closed first.
   */
  append(bytes: Uint8Array, onTaken?: () => void, payload?: Uint8Array): void {
    if (this.#filled === 0 && !this.#isWriting) this.#session.clock.defer(() => this.flush());
    const end = this.#filled + bytes.length;
    if (end > this.#filling.length) {
      const grown = new Uint8Array(end * 2);
      grown.set(this.#filling);
      this.#filling = grown;
    }
    this.#filling.set(bytes, this.#filled);
    this.#filled = end;
    if (payload) {
      this.#parts.push(this.#filling.subarray(this.#cut, end), payload);
      this.#cut = end;
    }
    if (onTaken) this.#waiters.push(onTaken);
  }

  /** Writes the remaining bytes, then ends the stream. */
  end(): void {
    if (this.#isClosed) return;
    this.flush(true);
    this.#session.whenStored(() => this.#stream.end());
  }

  /** Stops writing. Unsent packets are lost. */
  close(): void {
    this.#isClosed = true;
  }

  /** Starts the next write. `isLast` does not wait for the previous one. */
  flush(isLast: boolean = false): void {
    if (this.#filled === 0 || this.#isClosed || (this.#isWriting && !isLast)) return;
    const block = this.#filling;
    if (this.#cut < this.#filled) this.#parts.push(block.subarray(this.#cut, this.#filled));
    const parts = this.#parts.splice(0);
    const last = parts.pop()!;
    this.#cut = 0;
    const waiters = this.#waiters.splice(0);
    this.#filling = this.#spare;
    this.#spare = block.length > writeBufferBytesMax ? new Uint8Array() : block;
    this.#filled = 0;
    this.#isWriting = true;
    this.writtenAt = this.#session.clock.monotonicMs();
    const onTaken = (): void => {
      this.#isWriting = false;
      if (this.#isClosed) return;
      for (const notify of waiters) notify();
      this.flush();
    };
    this.#session.whenStored(() => {
      // The final write goes out even after `close`.
      if (this.#isClosed && !isLast) return;
      for (const part of parts) this.#stream.write(part);
      this.#stream.write(last, onTaken);
    });
  }
}
