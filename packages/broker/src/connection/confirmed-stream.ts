/**
 * A client's stream into a broker whose data another broker may take over. Input is held back
 * until the engine confirms that this broker is still the only writer: always for the first bytes,
 * later only when the last confirmation is too old. Without this, a broker that was replaced
 * unnoticed would repeat QoS 2 messages and acknowledge messages that nobody keeps.
 */
import type { Engine } from '@godwit/storage';
import type { ByteStream, HttpRequest, PeerCertificate, StreamHandlers } from '@godwit/transport';

type Writer = Pick<Engine, 'confirm' | 'isCurrent'>;

export class ConfirmedStream implements ByteStream {
  readonly kind: string;
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly peerCertificate: PeerCertificate | undefined;
  readonly claimedAddress: string | undefined;
  readonly #stream: ByteStream;
  readonly #writer: Writer;
  /** Null before `open` and once the owner wants no more input. */
  #handlers: StreamHandlers | null = null;
  /** Input that waits for a confirmation; null when none is pending. */
  #held: Uint8Array[] | null = null;
  #isEndHeld = false;
  /** Reports a close that came behind held input, which may end with a DISCONNECT. */
  #heldClose: (() => void) | null = null;
  #isAdmitted = false;
  #isPaused = false;

  constructor(stream: ByteStream, writer: Writer) {
    this.kind = stream.kind;
    this.remoteAddress = stream.remoteAddress;
    this.remotePort = stream.remotePort;
    this.peerCertificate = stream.peerCertificate;
    this.claimedAddress = stream.claimedAddress;
    this.#stream = stream;
    this.#writer = writer;
  }

  get bufferedBytes(): number {
    return this.#stream.bufferedBytes;
  }

  open(handlers: StreamHandlers): void {
    this.#handlers = handlers;
    this.#stream.open({
      readsToEnd: handlers.readsToEnd,
      onData: chunk => {
        const isCurrent = this.#isAdmitted && this.#writer.isCurrent?.() !== false;
        if (isCurrent && this.#held === null) handlers.onData(chunk);
        else this.#hold(chunk);
      },
      onPart: bytes => handlers.onPart?.(bytes),
      onViolation: (message, isTooLarge) => handlers.onViolation?.(message, isTooLarge),
      onEnd: () => {
        if (this.#held === null) handlers.onEnd();
        else this.#isEndHeld = true;
      },
      onDrain: () => handlers.onDrain(),
      onClose: error => {
        const close = (): void => {
          this.#handlers = null;
          handlers.onClose(error);
        };
        if (this.#held === null || this.#handlers === null) close();
        else this.#heldClose = close;
      },
    });
  }

  write(bytes: Uint8Array, done?: () => void): void {
    this.#stream.write(bytes, done);
  }

  allowMessageBytes(bytes: number): number {
    return this.#stream.allowMessageBytes?.(bytes) ?? bytes;
  }

  probeWhenIdle(idleSeconds: number): void {
    this.#stream.probeWhenIdle?.(idleSeconds);
  }

  takeHttpRequest(): HttpRequest | undefined {
    return this.#stream.takeHttpRequest?.();
  }

  cork(): void {
    this.#stream.cork();
  }

  uncork(): void {
    this.#stream.uncork();
  }

  pause(): void {
    this.#isPaused = true;
    this.#stream.pause();
  }

  resume(): void {
    this.#isPaused = false;
    if (this.#held === null) this.#stream.resume();
  }

  end(isPeerDone?: boolean): void {
    this.#handlers = null;
    this.#stream.end(isPeerDone);
  }

  destroy(): void {
    this.#handlers = null;
    this.#stream.destroy();
  }

  #hold(chunk: Uint8Array): void {
    const isFirst = this.#held === null;
    this.#held ??= [];
    this.#held.push(new Uint8Array(chunk));
    if (!isFirst) return;
    this.#stream.pause();
    void Promise.resolve(this.#writer.confirm?.())
      .then(
        () => this.#release(),
        () => this.destroy(),
      )
      .then(() => this.#heldClose?.());
  }

  #release(): void {
    this.#isAdmitted = true;
    for (const chunk of this.#held ?? []) this.#handlers?.onData(chunk);
    this.#held = null;
    if (this.#isEndHeld) this.#handlers?.onEnd();
    else if (!this.#isPaused && this.#handlers !== null) this.#stream.resume();
  }
}
