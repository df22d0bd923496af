/**
 * Dispatches the add-on's events to the streams and listeners of this thread. An exception in one
 * handler does not affect the others.
 */
import { beginInputBatch, endInputBatch } from '@godwit/runtime';

/** Bit flags for the watched events of a socket. */
export const Watch = { nothing: 0, read: 1, write: 2, accept: 4 } as const;

/** System calls on a connection. Where it says so, a negative number is the system's error. */
export interface SocketCalls {
  /** @param before the previous `what`, which saves a system call. @returns 0 or the error */
  watch(fd: number, what: number, before: number): number;
  /** @returns how many bytes the system has taken of `bytes` from `from` on, or the error */
  write(fd: number, bytes: Uint8Array, from: number): number;
  /** Like {@link write}, for up to 64 blocks. `from` is an offset in the first block. */
  writeAll(fd: number, blocks: readonly Uint8Array[], from: number): number;
  /** Says that no more comes. @returns 0 or the error */
  finish(fd: number): number;
  /** Turns on TCP keep-alive. Missing in an add-on that was compiled from older source. */
  probe?(fd: number, idleSeconds: number): void;
  /** @param isOrderly everything was written, which TLS tells the peer */
  close(fd: number, isOrderly?: boolean): void;
}

/** The compiled part. */
interface NativeSockets extends SocketCalls {
  /** Watches a duplicate of a socket that listens. @returns its file descriptor, or the error */
  adopt(fd: number): number;
  /** Makes an open socket this thread's. @returns 0 or the error */
  own(fd: number): number;
  /** Gives up a socket without closing it. */
  disown(fd: number): void;
  /** @returns two connected Unix sockets that no thread owns, or the error */
  pair(): [number, number] | number;
  /** See `dedicateThread`. Missing in an add-on that was compiled from older source. */
  waitHere?(): number;
}

/** The layer below a stream: {@link Sockets} itself, or TLS on top of it. */
export interface SocketHost {
  readonly native: SocketCalls;
  own(fd: number, owner: SocketOwner | null): void;
  later(owner: SocketOwner): void;
}

/** The exports of the add-on. */
export interface NativeModule {
  open(bytes: Uint8Array, records: Int32Array, onRecords: (count: number) => void): NativeSockets;
}

/** Receives the events of a connection. */
export interface SocketOwner {
  /** @param chunk only valid during the call */
  received(chunk: Uint8Array): void;
  peerEnded(): void;
  failed(code: number): void;
  writable(): void;
  /** Does the work that was postponed with {@link Sockets.later}. */
  settle(): void;
}

export interface AcceptOwner {
  accepted(fd: number, address: string, port: number): void;
  refused(code: number): void;
}

/** Kinds of records; `epoll.c` has the same values. */
const Record = { data: 0, end: 1, error: 2, writable: 3, accepted: 4, refused: 5 } as const;
const recordFields = 5;
const recordsMax = 1024;
/** Upper bound on the bytes of one batch of reads. A single read may fill a batch. */
export const readBytes: number = 256 * 1024;

export class Sockets implements SocketHost {
  readonly native: NativeSockets;
  readonly #bytes: Buffer;
  /** The memory of `#bytes`. Chunks are plain views of it, since `slice` of a Buffer makes no copy. */
  readonly #memory: ArrayBufferLike;
  readonly #records: Int32Array;
  /** The owner of each connection, by file descriptor. */
  readonly #owners: (SocketOwner | undefined)[];
  readonly #listeners: Map<number, AcceptOwner>;
  /** The number of records in the latest batch. */
  #count = 0;
  #put: SocketOwner[];
  readonly #settle: () => void;

  constructor(module: NativeModule) {
    this.#bytes = Buffer.allocUnsafeSlow(readBytes);
    this.#memory = this.#bytes.buffer;
    this.#records = new Int32Array(recordsMax * recordFields);
    this.#owners = [];
    this.#listeners = new Map();
    this.#put = [];
    this.#settle = () => this.#settleAll();
    this.native = module.open(this.#bytes, this.#records, count => this.#dispatch(count));
  }

  /** Sets the receiver of the events of `fd`; null removes it. */
  own(fd: number, owner: SocketOwner | null): void {
    this.#owners[fd] = owner ?? undefined;
  }

  /** Takes over a socket that this thread has not accepted. @returns 0 or the error */
  attach(fd: number): number {
    const code = this.native.own(fd);
    if (code < 0) return code;
    // The running batch may still hold events of a closed socket that had the same number.
    for (let at = 1; at < this.#count * recordFields; at += recordFields) {
      if (this.#records[at] === fd) this.#records[at] = -1;
    }
    return 0;
  }

  listen(fd: number, owner: AcceptOwner): void {
    this.#listeners.set(fd, owner);
  }

  closeListener(fd: number): void {
    this.#listeners.delete(fd);
    this.native.close(fd);
  }

  /** Calls `settle` of `owner` before the loop goes on, and not from within the current call. */
  later(owner: SocketOwner): void {
    if (this.#put.length === 0) queueMicrotask(this.#settle);
    this.#put.push(owner);
  }

  #settleAll(): void {
    const put = this.#put;
    this.#put = [];
    for (const owner of put) {
      try {
        owner.settle();
      } catch (error) {
        throwLater(error);
      }
    }
  }

  #dispatch(count: number): void {
    this.#count = count;
    beginInputBatch();
    for (let at = 0; at < count * recordFields; at += recordFields) {
      try {
        this.#tell(at);
      } catch (error) {
        throwLater(error);
      }
    }
    endInputBatch(throwLater);
  }

  #tell(at: number): void {
    const records = this.#records;
    const kind = records[at];
    const fd = records[at + 1];
    if (kind === Record.accepted) {
      this.#accepted(at, fd);
      return;
    }
    if (kind === Record.refused) {
      this.#listeners.get(fd)?.refused(records[at + 2]);
      return;
    }
    // The handler of an earlier record in this batch may have closed the socket.
    const owner = this.#owners[fd];
    if (owner === undefined) return;
    if (kind === Record.data) {
      const start = records[at + 2];
      owner.received(new Uint8Array(this.#memory, start, records[at + 3]));
    } else if (kind === Record.writable) owner.writable();
    else if (kind === Record.end) owner.peerEnded();
    else owner.failed(records[at + 2]);
  }

  #accepted(at: number, fd: number): void {
    const listener = this.#listeners.get(this.#records[at + 2]);
    if (listener === undefined) {
      this.native.close(fd);
      return;
    }
    const place = this.#records[at + 3];
    const start = place >> 8;
    const address = this.#bytes.toString('latin1', start, start + (place & 0xff));
    listener.accepted(fd, address, this.#records[at + 4]);
  }
}

/** Rethrows `error` as an uncaught exception, outside the current batch. */
function throwLater(error: unknown): void {
  queueMicrotask(() => {
    throw error;
  });
}
