/** A connection whose first bytes were read to find its home. It repeats them when it is opened. */
import type { ByteStream, HttpRequest, PeerCertificate, StreamHandlers } from '@godwit/transport';

const nothing = new Uint8Array(0);
/** A watched stream is read up to this many bytes or events, to notice a peer that hangs up. */
const heldBytesMax = 4_096;
const heldEventsMax = 8;

export class PeekedStream implements ByteStream, StreamHandlers {
  readonly readsToEnd = true;
  readonly inner: ByteStream;
  /** The peeking handlers, then null while the stream waits for its owner, then the owner's. */
  #handlers: StreamHandlers | null = null;
  #unread: Uint8Array = nothing;
  #heldBytes = 0;
  /** Events that came while the stream waited for its owner. */
  #missed: ((owner: StreamHandlers) => void)[] | null = null;
  #isPaused = false;
  /** Null unless the stream is watched for a peer that hangs up. */
  #onGone: (() => void) | null = null;

  constructor(inner: ByteStream) {
    this.inner = inner;
  }

  /** Starts reading. `handlers` get the input until {@link rewind}. */
  peek(handlers: StreamHandlers): void {
    this.#handlers = handlers;
    this.inner.open(this);
  }

  /**
   * Waits for the first input, and then calls `onInput` with the stream fresh again. If the peer
   * hangs up before the stream is opened, its input is dropped and `onGone` is called: an abandoned
   * CONNECT would disconnect the client's next connection.
   */
  watch(onInput: (first: Buffer) => void, onGone: () => void): void {
    const rewind = (first: Buffer): void => this.rewind(first, () => onInput(first));
    this.#onGone = onGone;
    this.peek({
      onData: chunk => rewind(Buffer.from(chunk)),
      onPart: bytes => {
        this.#missed = [owner => owner.onPart?.(bytes)];
        rewind(Buffer.alloc(0));
      },
      onEnd: () => this.destroy(),
      onDrain() {},
      onClose: onGone,
    });
  }

  /** Makes the stream fresh again and passes it to `serve`, which may open it now or later. */
  rewind(unread: Uint8Array, serve: (stream: PeekedStream) => void): void {
    this.#handlers = null;
    this.#unread = unread;
    this.#heldBytes = unread.length;
    serve(this);
    this.#pauseIfFull();
  }

  /** The input that {@link open} repeats. */
  get unread(): Uint8Array {
    return this.#unread;
  }

  open(owner: StreamHandlers): void {
    if (this.#handlers !== null) throw new TypeError('the stream is already open');
    const unread = this.#unread;
    this.#handlers = owner;
    this.#unread = nothing;
    if (unread.length > 0) owner.onData(unread);
    for (const event of this.#missed?.splice(0) ?? []) event(owner);
    if (!this.#isPaused) this.inner.resume();
  }

  get kind(): string {
    return this.inner.kind;
  }

  get remoteAddress(): string {
    return this.inner.remoteAddress;
  }

  get remotePort(): number {
    return this.inner.remotePort;
  }

  get claimedAddress(): string | undefined {
    return this.inner.claimedAddress;
  }

  get peerCertificate(): PeerCertificate | undefined {
    return this.inner.peerCertificate;
  }

  get bufferedBytes(): number {
    return this.inner.bufferedBytes;
  }

  takeHttpRequest(): HttpRequest | undefined {
    return this.inner.takeHttpRequest?.();
  }

  allowMessageBytes(bytes: number): number {
    return this.inner.allowMessageBytes?.(bytes) ?? bytes;
  }

  probeWhenIdle(idleSeconds: number): void {
    this.inner.probeWhenIdle?.(idleSeconds);
  }

  write(bytes: Uint8Array, done?: () => void): void {
    this.inner.write(bytes, done);
  }

  cork(): void {
    this.inner.cork();
  }

  uncork(): void {
    this.inner.uncork();
  }

  pause(): void {
    this.#isPaused = true;
    this.inner.pause();
  }

  resume(): void {
    this.#isPaused = false;
    if (this.#handlers !== null) this.inner.resume();
  }

  end(isPeerDone?: boolean): void {
    this.inner.end(isPeerDone);
  }

  destroy(): void {
    this.inner.destroy();
  }

  // Only the inner stream calls the remaining public methods.

  onData(chunk: Uint8Array): void {
    if (this.#handlers !== null) this.#handlers.onData(chunk);
    else {
      const copy = Buffer.from(chunk);
      if (this.#missed === null) this.#unread = Buffer.concat([this.#unread, copy]);
      else this.#missed.push(owner => owner.onData(copy));
      this.#heldBytes += copy.length;
      this.#pauseIfFull();
    }
  }

  onPart(bytes: number): void {
    this.#tell(owner => owner.onPart?.(bytes));
  }

  onViolation(message: string, isTooLarge: boolean): void {
    this.#tell(owner => owner.onViolation?.(message, isTooLarge));
  }

  onEnd(): void {
    if (this.#handlers === null && this.#onGone !== null) this.destroy();
    else this.#tell(owner => owner.onEnd());
  }

  onDrain(): void {
    this.#handlers?.onDrain();
  }

  onClose(error: Error | null): void {
    if (this.#handlers === null) this.#onGone?.();
    this.#tell(owner => owner.onClose(error));
  }

  #tell(event: (owner: StreamHandlers) => void): void {
    if (this.#handlers !== null) event(this.#handlers);
    else this.#missed = [...(this.#missed ?? []), event];
    this.#pauseIfFull();
  }

  #pauseIfFull(): void {
    if (this.#handlers !== null) return;
    const isFull = this.#heldBytes > heldBytesMax || (this.#missed?.length ?? 0) > heldEventsMax;
    if (isFull || this.#onGone === null) this.inner.pause();
  }
}
