/**
 * One end of a stream inside a link. Each stream has its own window of credit, so a reader that
 * pauses slows down its own writer and no other stream.
 */
import type {
  ByteStream,
  HttpRequest,
  PeerCertificate,
  StreamHandlers,
} from '../stream/byte-stream.ts';
import { ByteQueue } from './byte-queue.ts';
import {
  bodyBytesMax,
  decodeFields,
  decodeNumber,
  encodeFields,
  encodeNumber,
  FrameKind,
  LinkFormatError,
} from './frames.ts';

/** Bytes that may be in flight in each direction of one stream. Part of the format. */
const windowBytes = 256 * 1024;

/** The facts about a client's connection that travel with its stream. */
export type Origin = Pick<
  ByteStream,
  'kind' | 'remoteAddress' | 'remotePort' | 'peerCertificate' | 'claimedAddress'
> & {
  readonly httpRequest?: HttpRequest;
  readonly details?: { readonly messageBytesMax?: number };
};

/** The link, as its streams see it. */
export interface Trunk {
  send(kind: number, id: number, body: Uint8Array): void;
  /** False while the link is congested; it calls `stream.flush` when it has drained. */
  hasRoomFor(stream: LinkStream): boolean;
  /** Reports a change in the number of bytes that wait for the stream's reader. */
  countUnread(bytes: number): void;
  remove(stream: LinkStream): void;
  defer(call: () => void): void;
}

export class LinkStream implements ByteStream {
  readonly id: number;
  readonly kind: string;
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly claimedAddress: string | undefined;
  readonly peerCertificate: PeerCertificate | undefined;
  bufferedBytes = 0;
  /** The argument that the other end passed to `end`. */
  isPeerDone = false;
  /** The client's connection; null at the serving end. */
  client: ByteStream | null = null;
  #httpRequest: HttpRequest | undefined;
  readonly #messageBytesMax: number | undefined;
  readonly #trunk: Trunk;
  readonly #unread = new ByteQueue();
  readonly #unsent: { bytes: Uint8Array; readonly done: (() => void) | undefined }[] = [];
  #handlers: StreamHandlers | null = null;
  #creditBytes = windowBytes;
  /** Bytes that the reader has consumed since the last credit frame. */
  #consumedBytes = 0;
  #corks = 0;
  #isPaused = false;
  #isWritable = true;
  #dropsInput = false;
  #isClosed = false;
  /** Bodies of the end frame and the close frame, while they wait behind unsent data. */
  #endToSend: Uint8Array | null = null;
  #closeToSend: Uint8Array | null = null;
  /** An end frame waits behind unread data. */
  #hasEndToRead = false;
  /** The argument for `onClose`; undefined until either end has closed. */
  #closeReason: Error | null | undefined = undefined;

  constructor(trunk: Trunk, id: number, origin: Origin) {
    this.#trunk = trunk;
    this.id = id;
    this.kind = origin.kind;
    this.remoteAddress = origin.remoteAddress;
    this.remotePort = origin.remotePort;
    this.claimedAddress = origin.claimedAddress;
    this.peerCertificate = origin.peerCertificate;
    this.#httpRequest = origin.httpRequest;
    this.#messageBytesMax = origin.details?.messageBytesMax;
  }

  get unreadBytes(): number {
    return this.#unread.length;
  }

  open(handlers: StreamHandlers): void {
    if (this.#handlers !== null) throw new TypeError('the stream is already open');
    this.#handlers = handlers;
    this.#trunk.defer(() => (this.#isClosed ? this.#reportClose() : this.#deliver()));
  }

  write(bytes: Uint8Array, done?: () => void): void {
    if (!this.#isWritable || this.trySend(bytes)) {
      done?.();
      return;
    }
    this.#unsent.push({ bytes, done });
    this.bufferedBytes += bytes.length;
    if (this.#unsent.length === 1) this.#sendData();
  }

  /** Sends `bytes` as one frame if nothing is in their way. It never keeps them. */
  trySend(bytes: Uint8Array): boolean {
    if (!this.#isWritable || this.#unsent.length > 0 || this.#corks > 0) return false;
    if (bytes.length > Math.min(this.#creditBytes, bodyBytesMax)) return false;
    if (!this.#trunk.hasRoomFor(this)) return false;
    this.#trunk.send(FrameKind.data, this.id, bytes);
    this.#creditBytes -= bytes.length;
    return true;
  }

  takeHttpRequest(): HttpRequest | undefined {
    const request = this.#httpRequest;
    this.#httpRequest = undefined;
    return request;
  }

  allowMessageBytes(bytes: number): number {
    this.#trunk.send(FrameKind.allow, this.id, encodeNumber(bytes));
    return Math.min(bytes, this.#messageBytesMax ?? bytes);
  }

  probeWhenIdle(idleSeconds: number): void {
    this.#trunk.send(FrameKind.probe, this.id, encodeNumber(idleSeconds));
  }

  reportViolation(message: string, isTooLarge: boolean): void {
    this.#trunk.send(FrameKind.violation, this.id, encodeFields({ message, isTooLarge }));
  }

  cork(): void {
    this.#corks += 1;
  }

  uncork(): void {
    if (this.#corks === 0) return;
    this.#corks -= 1;
    this.#sendData();
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#trunk.defer(() => this.#deliver());
  }

  end(isPeerDone = false): void {
    this.#dropsInput = true;
    this.endWriting(isPeerDone);
    this.#trunk.defer(() => this.#deliver());
  }

  /** Tells the other end that no more data follows, and keeps reading. */
  endWriting(isPeerDone = false): void {
    if (!this.#isWritable) return;
    this.#isWritable = false;
    this.#corks = 0;
    this.#endToSend = encodeNumber(Number(isPeerDone));
    this.flush();
  }

  /** Sends the unsent data, then closes. `code` is the error for the other end, if any. */
  closeAfterWriting(code: string | undefined): void {
    this.#isWritable = false;
    this.#closeToSend = encodeFields({ code });
    this.end();
    this.flush();
  }

  /** Passes on the size of an unfinished WebSocket message; skipped on a congested link. */
  reportPart(bytes: number): void {
    if (!this.#isWritable || !this.#trunk.hasRoomFor(this)) return;
    this.#trunk.send(FrameKind.part, this.id, encodeNumber(bytes));
  }

  /** @param error passed to this end's `onClose` */
  destroy(error: Error | null = null): void {
    if (this.#isClosed) return;
    this.#trunk.send(FrameKind.close, this.id, encodeFields({ code: 'ECONNRESET' }));
    this.#close(error);
  }

  /** Sends as much as the stream's credit and the link allow. */
  flush(): void {
    if (this.#isClosed) return;
    const hadBacklog = this.bufferedBytes > 0;
    this.#sendData();
    if (this.#unsent.length > 0 || this.#isClosed) return;
    if (this.#endToSend !== null) this.#trunk.send(FrameKind.end, this.id, this.#endToSend);
    this.#endToSend = null;
    if (this.#closeToSend !== null) {
      this.#trunk.send(FrameKind.close, this.id, this.#closeToSend);
      this.#close(null);
    } else if (hadBacklog) this.#handlers?.onDrain();
  }

  /** Handles a frame that the other end sent for this stream. */
  receive(kind: number, body: Uint8Array): void {
    switch (kind) {
      case FrameKind.data:
        this.#receiveData(body);
        break;
      case FrameKind.credit:
        this.#creditBytes += decodeNumber(body);
        if (this.#creditBytes > windowBytes) throw this.#windowError();
        this.flush();
        break;
      case FrameKind.end:
        this.isPeerDone = decodeNumber(body) === 1;
        this.#hasEndToRead = true;
        this.#deliver();
        break;
      case FrameKind.close:
        this.#receiveClose(decodeFields(body).code);
        break;
      case FrameKind.allow:
        this.client?.allowMessageBytes?.(decodeNumber(body));
        break;
      case FrameKind.probe:
        this.client?.probeWhenIdle?.(decodeNumber(body));
        break;
      case FrameKind.violation: {
        const { message, isTooLarge } = decodeFields(body);
        this.#handlers?.onViolation?.(String(message), isTooLarge === true);
        break;
      }
      case FrameKind.part:
        if (!this.#dropsInput) this.#handlers?.onPart?.(decodeNumber(body));
    }
  }

  #receiveData(body: Uint8Array): void {
    if (this.#unread.length + body.length > windowBytes) throw this.#windowError();
    if (this.#unread.length === 0 && this.#isReading()) {
      this.#consume(body);
      return;
    }
    this.#unread.push(body);
    this.#trunk.countUnread(body.length);
  }

  #receiveClose(code: unknown): void {
    this.#closeReason =
      typeof code === 'string' ? Object.assign(new Error(`read ${code}`), { code }) : null;
    // The end with the client's socket (even id) must not wait for a frozen client to read.
    if (this.id % 2 === 0) {
      this.#close(this.#closeReason);
      return;
    }
    // The serving end still reads the client's last bytes, which may include a DISCONNECT.
    const hadBacklog = this.bufferedBytes > 0;
    this.#isWritable = false;
    this.#discardUnsent();
    if (hadBacklog && !this.#isClosed) this.#handlers?.onDrain();
    this.#deliver();
  }

  #windowError(): Error {
    return new LinkFormatError(`link stream ${this.id} exceeds its window of ${windowBytes} bytes`);
  }

  #sendData(): void {
    while (this.#unsent.length > 0 && this.#corks === 0 && !this.#isClosed) {
      const block = this.#unsent[0];
      if (block.bytes.length > 0) {
        if (this.#creditBytes === 0 || !this.#trunk.hasRoomFor(this)) return;
        const size = Math.min(block.bytes.length, this.#creditBytes, bodyBytesMax);
        this.#trunk.send(FrameKind.data, this.id, block.bytes.subarray(0, size));
        block.bytes = block.bytes.subarray(size);
        this.#creditBytes -= size;
        this.bufferedBytes -= size;
      } else this.#unsent.shift()?.done?.();
    }
  }

  #isReading(): boolean {
    return !this.#isClosed && (this.#dropsInput || (this.#handlers !== null && !this.#isPaused));
  }

  /** Hands the reader the unread data, then the end, then the close. */
  #deliver(): void {
    while (this.#unread.length > 0 && this.#isReading()) {
      const chunk = this.#unread.take(bodyBytesMax);
      this.#trunk.countUnread(-chunk.length);
      this.#consume(chunk);
    }
    if (this.#hasEndToRead && this.#isReading()) {
      this.#hasEndToRead = false;
      if (!this.#dropsInput) this.#handlers?.onEnd();
    }
    if (this.#unread.length === 0 && this.#closeReason !== undefined)
      this.#close(this.#closeReason);
  }

  #consume(chunk: Uint8Array): void {
    this.#consumedBytes += chunk.length;
    if (this.#consumedBytes >= windowBytes / 4) {
      this.#trunk.send(FrameKind.credit, this.id, encodeNumber(this.#consumedBytes));
      this.#consumedBytes = 0;
    }
    if (!this.#dropsInput && chunk.length > 0) this.#handlers?.onData(chunk);
  }

  #discardUnsent(): void {
    this.bufferedBytes = 0;
    for (const { done } of this.#unsent.splice(0)) done?.();
  }

  #close(reason: Error | null): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#isWritable = false;
    this.#closeReason = reason;
    this.#trunk.remove(this);
    this.#trunk.countUnread(-this.#unread.take().length);
    this.#trunk.defer(() => this.#reportClose());
  }

  #reportClose(): void {
    this.#discardUnsent();
    const handlers = this.#handlers;
    this.#handlers = null;
    handlers?.onClose(this.#closeReason ?? null);
  }
}
