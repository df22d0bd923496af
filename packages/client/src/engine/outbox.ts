/**
 * Batches outgoing bytes. The packets of one tick are written together, and the next batch collects
 * while the transport is busy.
 */
import type { ClientStream } from '../transport.ts';
import type { Session } from './session.ts';

const initialBytes = 4_096;
/** A buffer that grew beyond this is not kept for the next write. */
const keptBytesMax = 256 * 1024;

/** The writing side of one stream. It writes only after the session's changes are stored. */
export class Outbox {
  /** The time of the last write, on the monotonic clock. */
  declare writtenAt: number;
  readonly #stream: ClientStream;
  readonly #session: Session;
  #filling: Uint8Array = new Uint8Array(initialBytes);
  #filled = 0;
  #spare: Uint8Array | undefined;
  /** The start of the next write: large payloads, and the parts of `#filling` between them. */
  #parts: Uint8Array[] = [];
  /** Bytes of `#filling` that are already in `#parts`. */
  #cut = 0;
  #isWriting = false;
  #isScheduled = false;
  #isClosed = false;
  /** Callbacks in the order of their packets. */
  readonly #waiters: (() => void)[] = [];

  constructor(session: Session, stream: ClientStream) {
    this.writtenAt = session.clock.monotonicMs();
    this.#stream = stream;
    this.#session = session;
  }

  /**
   * Appends a copy of `bytes`, then `payload` without copying it. Calls `onTaken` when the
   * transport has them, unless the outbox is closed first.
   */
  append(bytes: Uint8Array, onTaken?: () => void, payload?: Uint8Array): void {
    const end = this.#filled + bytes.length;
    if (end > this.#filling.length) {
      const grown = new Uint8Array(Math.max(end, this.#filling.length * 2));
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
    if (this.#isWriting || this.#isScheduled) return;
    this.#isScheduled = true;
    this.#session.clock.defer(() => {
      this.#isScheduled = false;
      this.flush();
    });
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
    const parts = this.#parts.splice(0);
    const last = this.#cut < this.#filled ? block.subarray(this.#cut, this.#filled) : parts.pop()!;
    this.#cut = 0;
    const waiters = this.#waiters.splice(0);
    this.#filling = this.#spare ?? new Uint8Array(initialBytes);
    this.#spare = undefined;
    this.#filled = 0;
    this.#isWriting = true;
    this.writtenAt = this.#session.clock.monotonicMs();
    const onTaken = (): void => {
      this.#isWriting = false;
      if (this.#isClosed) return;
      if (block.length <= keptBytesMax) this.#spare = block;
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
