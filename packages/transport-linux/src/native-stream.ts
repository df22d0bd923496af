/**
 * A connection over the compiled sockets. There may be a hundred thousand, so the backlog exists
 * only while a peer is slow.
 */
import { constants } from 'node:os';
import type { ByteStream, StreamHandlers } from '@godwit/transport';
import { type SocketHost, type SocketOwner, Watch } from './sockets.ts';
import { systemError } from './system-error.ts';
import { UnsentBlocks } from './unsent-blocks.ts';

/** Flags of a stream. The lowest two bits are the watched events of {@link Watch}. */
const watched = Watch.read | Watch.write;
const paused = 4;
/** The peer sends no more. */
const peerEnded = 8;
/** We have been asked to end. */
const ended = 16;
/** The socket is shut down for writing. */
const finished = 32;
const closed = 64;
/** Something waits for {@link NativeStream.settle}. */
const put = 128;
const drained = 256;
/** `done` callbacks are running; they may call any method of this stream. */
const flushing = 512;
/** A write has failed. Further writes are discarded, and the stream closes after the last read. */
const unwritable = 1024;

export class NativeStream implements ByteStream, SocketOwner {
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly #sockets: SocketHost;
  readonly #fd: number;
  #flags: number;
  #handlers: StreamHandlers | null;
  /** Null while the system takes everything at once. */
  #backlog: UnsentBlocks | null;
  /** A chunk that was already read when the owner paused. */
  #held: Uint8Array | null;
  #error: Error | null;

  /**
   * @param fd a connected socket, which the stream takes over
   * @param unread bytes to deliver before those of the socket
   */
  constructor(
    sockets: SocketHost,
    fd: number,
    remoteAddress: string,
    remotePort: number,
    unread: Uint8Array | null = null,
  ) {
    this.remoteAddress = remoteAddress;
    this.remotePort = remotePort;
    this.#sockets = sockets;
    this.#fd = fd;
    this.#flags = 0;
    this.#handlers = null;
    this.#backlog = null;
    this.#held = unread;
    this.#error = null;
    sockets.own(fd, this);
  }

  get kind(): string {
    return 'tcp';
  }

  get bufferedBytes(): number {
    return this.#backlog === null ? 0 : this.#backlog.bytes;
  }

  open(handlers: StreamHandlers): void {
    if (this.#handlers !== null) throw new TypeError('stream has been opened before');
    this.#handlers = handlers;
    if (this.#is(closed) || this.#held !== null) this.#later(0);
    this.#watch();
  }

  write(bytes: Uint8Array, done?: () => void): void {
    if (this.#is(ended | closed)) {
      done?.();
      return;
    }
    if (this.#backlog !== null) {
      this.#backlog.add(bytes, 0, done);
      return;
    }
    const taken = bytes.length === 0 ? 0 : this.#sockets.native.write(this.#fd, bytes, 0);
    if (taken === bytes.length || this.#survives(taken)) {
      done?.();
      return;
    }
    this.#backlog = new UnsentBlocks();
    this.#backlog.add(bytes, Math.max(0, taken), done);
    if (taken < 0 && taken !== tryAgain) this.failed(taken);
    else this.#watch();
  }

  tryWrite(head: Uint8Array, body: Uint8Array): number {
    if (this.#is(ended | closed) || this.#backlog !== null) return 0;
    const taken = this.#sockets.native.writeAll(this.#fd, [head, body], 0);
    return this.#survives(taken) ? head.length + body.length : Math.max(0, taken);
  }

  probeWhenIdle(idleSeconds: number): void {
    if (!this.#is(closed)) this.#sockets.native.probe?.(this.#fd, idleSeconds);
  }

  cork(): void {
    if (this.#is(ended | closed)) return;
    this.#backlog ??= new UnsentBlocks();
    this.#backlog.corks += 1;
  }

  uncork(): void {
    const backlog = this.#backlog;
    if (backlog === null || backlog.corks === 0) return;
    backlog.corks -= 1;
    // If the kernel's buffer is full, writing continues when the socket becomes writable.
    if (backlog.corks > 0 || this.#is(Watch.write)) return;
    const hadBytes = backlog.bytes > 0;
    if (this.#flush(backlog) && hadBytes) this.#later(drained);
  }

  pause(): void {
    if (this.#is(ended | closed)) return;
    this.#flags |= paused;
    this.#watch();
  }

  resume(): void {
    if (this.#is(ended | closed) || !this.#is(paused)) return;
    this.#flags &= ~paused;
    if (this.#held !== null) this.#later(0);
    this.#watch();
  }

  end(isPeerDone = false): void {
    if (this.#is(ended | closed)) return;
    this.#flags |= isPeerDone ? ended | peerEnded : ended;
    this.#held = null;
    const backlog = this.#backlog;
    if (backlog === null) this.#finish();
    else {
      backlog.corks = 0;
      if (!this.#is(Watch.write)) this.#flush(backlog);
    }
    // Further input is read and dropped: closing with unread bytes would reset the connection.
    this.#watch();
  }

  destroy(): void {
    this.#close(null);
  }

  /**
   * Lets another owner open the stream, during `announce` or later. Call it inside `onData`.
   * @param unread the part of the current chunk that is for the new owner
   */
  handOver(unread: Uint8Array, announce: () => void): void {
    this.#handlers = null;
    this.#held = unread.length === 0 ? null : unread.slice();
    announce();
    this.#watch();
  }

  /** Closes the stream silently and leaves its socket open. @returns the socket, or -1 if busy */
  detach(): number {
    if (this.#is(ended | closed) || this.#backlog !== null || this.#held !== null) return -1;
    this.#flags |= closed;
    this.#handlers = null;
    this.#sockets.own(this.#fd, null);
    return this.#fd;
  }

  // The rest of the public methods is called by the sockets only.

  received(chunk: Uint8Array): void {
    if (this.#is(ended)) return;
    if (this.#is(paused)) this.#held = chunk.slice();
    else this.#handlers!.onData(chunk);
  }

  peerEnded(): void {
    // Read before the owner paused: it is there to be read again.
    if (this.#is(paused) && !this.#is(ended)) return;
    this.#flags |= peerEnded;
    if (this.#is(finished | unwritable)) {
      this.#close(this.#error);
      return;
    }
    this.#watch();
    if (!this.#is(ended)) this.#handlers!.onEnd();
  }

  failed(code: number): void {
    this.#close(systemError(code, 'connection'));
  }

  writable(): void {
    const backlog = this.#backlog;
    if (backlog === null || !this.#flush(backlog) || this.#is(ended | closed)) return;
    this.#handlers?.onDrain();
  }

  settle(): void {
    const isDrained = this.#is(drained);
    this.#flags &= ~(put | drained);
    const handlers = this.#handlers;
    if (this.#is(closed)) {
      this.#backlog?.drop();
      this.#backlog = null;
      handlers?.onClose(this.#error);
      return;
    }
    if (isDrained && !this.#is(ended)) handlers?.onDrain();
    const held = this.#held;
    if (held === null || handlers === null || this.#is(paused | closed)) return;
    this.#held = null;
    handlers.onData(held);
  }

  /** Whether a write failed because of a reset, while the peer's last bytes may still be unread. */
  #survives(result: number): boolean {
    if ((result !== brokenPipe && result !== reset) || this.#is(ended | peerEnded)) return false;
    this.#flags |= unwritable;
    this.#error ??= systemError(result, 'connection');
    return true;
  }

  #is(flags: number): boolean {
    return (this.#flags & flags) !== 0;
  }

  #later(flags: number): void {
    const isPut = this.#is(put);
    this.#flags |= put | flags;
    if (!isPut) this.#sockets.later(this);
  }

  /** Updates the epoll set to the events that this stream waits for. */
  #watch(): void {
    if (this.#is(closed)) return;
    const reads = this.#is(ended) || (this.#handlers !== null && !this.#is(paused));
    let what: number = reads && !this.#is(peerEnded) ? Watch.read : Watch.nothing;
    if (this.#backlog !== null && this.#backlog.bytes > 0 && this.#backlog.corks === 0) {
      what |= Watch.write;
    }
    const before = this.#flags & watched;
    if (what === before) return;
    this.#flags = (this.#flags & ~watched) | what;
    const code = this.#sockets.native.watch(this.#fd, what, before);
    if (code < 0) this.failed(code);
  }

  /** Sends as much of the backlog as the kernel takes. @returns whether it is empty now */
  #flush(backlog: UnsentBlocks): boolean {
    if (this.#is(flushing)) return false;
    this.#flags |= flushing;
    const isFlushed = this.#writeAll(backlog);
    this.#flags &= ~flushing;
    if (!isFlushed) return false;
    this.#backlog = null;
    backlog.drop();
    if (this.#is(ended)) this.#finish();
    this.#watch();
    return true;
  }

  /** @returns false when something is left, or the stream is closed */
  #writeAll(backlog: UnsentBlocks): boolean {
    while (backlog.bytes > 0 && backlog.corks === 0) {
      const result = backlog.write(this.#sockets.native, this.#fd);
      const taken = this.#survives(result) ? backlog.bytes : result;
      if (taken === tryAgain) {
        this.#watch();
        return false;
      }
      if (taken < 0) {
        this.failed(taken);
        return false;
      }
      backlog.taken(taken);
      if (this.#is(closed)) return false;
    }
    return backlog.corks === 0;
  }

  #finish(): void {
    if (this.#is(finished | closed)) return;
    this.#flags |= finished;
    // The kernel still sends its buffered bytes after the close.
    if (this.#is(peerEnded)) this.#close(null);
    // Where it fails the connection is gone, and reading says why.
    else this.#sockets.native.finish(this.#fd);
  }

  #close(error: Error | null): void {
    if (this.#is(closed)) return;
    this.#flags |= closed;
    this.#error = error;
    this.#held = null;
    this.#sockets.own(this.#fd, null);
    this.#sockets.native.close(this.#fd, this.#is(finished));
    this.#later(0);
  }
}

const tryAgain = -constants.errno.EAGAIN;
const brokenPipe = -constants.errno.EPIPE;
const reset = -constants.errno.ECONNRESET;
