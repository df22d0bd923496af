/**
 * Bytes on their way out: packets appended in one tick leave in one write, and while a write is
 * being taken over the next one gathers.
 */
import type { ClientStream } from '../transport.ts';
import type { Session } from './session.ts';

const initialBytes = 4_096;
/** A buffer that grew beyond this is not kept for the next write. */
const keptBytesMax = 256 * 1024;

/** `taken`: the transport has the bytes; otherwise they may be lost. */
type Waiter = (taken: boolean) => void;

/** The writing side of one stream. Nothing leaves before the session is stored as it is by then. */
export class Outbox {
  /** When it wrote last, on the monotonic clock. */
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
  /** In the order of their bytes. */
  #waiters: Waiter[] = [];
  /** Waiters that were told, since the beginning. */
  #told = 0;

  constructor(session: Session, stream: ClientStream) {
    this.writtenAt = session.clock.monotonicMs();
    this.#stream = stream;
    this.#session = session;
  }

  /** Appends a packet; `onTaken` is called once, when the transport has it or never will. */
  append(bytes: Uint8Array, onTaken?: Waiter, payload?: Uint8Array): void {
    if (this.#isClosed) {
      onTaken?.(false);
      return;
    }
    const end = this.#filled + bytes.length;
    if (end > this.#filling.length) {
      const grown = new Uint8Array(Math.max(end, this.#filling.length * 2));
      grown.set(this.#filling.subarray(0, this.#filled));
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

  /** Writes what there is and ends the stream after it. */
  end(): void {
    if (this.#isClosed) return;
    this.flush(true);
    this.#session.whenStored(() => this.#stream.end());
  }

  /** The stream is gone, or no longer written to. */
  close(): void {
    this.#isClosed = true;
    for (const tell of this.#waiters.splice(0)) tell(false);
  }

  flush(isLast: boolean = false): void {
    if (this.#filled === 0 || this.#isClosed || (this.#isWriting && !isLast)) return;
    const block = this.#filling;
    const parts = this.#parts.splice(0);
    const last = this.#cut < this.#filled ? block.subarray(this.#cut, this.#filled) : parts.pop()!;
    this.#cut = 0;
    const waiters = this.#told + this.#waiters.length;
    this.#filling = this.#spare ?? new Uint8Array(initialBytes);
    this.#spare = undefined;
    this.#filled = 0;
    this.#isWriting = true;
    this.writtenAt = this.#session.clock.monotonicMs();
    const onTaken = (): void => {
      this.#isWriting = false;
      if (this.#isClosed) return;
      if (block.length <= keptBytesMax) this.#spare = block;
      const taken = this.#waiters.splice(0, waiters - this.#told);
      this.#told = waiters;
      for (const tell of taken) tell(true);
      this.flush();
    };
    this.#session.whenStored(() => {
      // closed after the last bytes, or because the stream is gone
      if (this.#isClosed && !isLast) return;
      for (const part of parts) this.#stream.write(part);
      this.#stream.write(last, onTaken);
    });
  }
}
