/**
 * A WebSocket as a byte stream: the bytes of binary messages, one after the other, however they
 * were cut. Each block that is written is a frame, a large one several; those written while corked
 * leave together.
 */
import { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { WebSocket } from 'ws';
import { readToEnd } from '../socket/read-to-end.ts';
import { probeIntervalMs } from '../socket/socket-stream.ts';
import type {
  ByteStream,
  HttpRequest,
  PeerCertificate,
  StreamHandlers,
} from '../stream/byte-stream.ts';
import { type Peer, peerOf } from '../stream/peer.ts';
import { peerCertificateOf } from '../stream/peer-certificate.ts';
import { setMessageLimit } from './web-socket-options.ts';
import { frameBytesMax, sharedMessageBytes, tooLargeCause } from './web-socket-rules.ts';

/** Status codes of RFC 6455, 7.4.1. */
const statusNormal = 1000;
const statusUnsupportedData = 1003;

/** The memory overhead of each piece that `ws` buffers. */
const pieceBytes = 256;

const binary = { binary: true } as const;

/** A block whose memory still belongs to the socket. */
interface PendingBlock {
  readonly bytes: number;
  done: (() => void) | undefined;
}

export class WebSocketStream implements ByteStream {
  readonly kind: string;
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly claimedAddress: string | undefined;
  readonly peerCertificate: PeerCertificate | undefined;
  readonly #webSocket: WebSocket;
  readonly #socket: Socket;
  readonly #messageBytesMax: number | undefined;
  /** The owner has called `allowMessageBytes`, so it no longer distrusts the peer. */
  #isAdmitted: boolean;
  readonly #onTaken: (error?: Error | null) => void;
  #handlers: StreamHandlers | null;
  /** Blocks that have not been taken, oldest first. */
  #pending: PendingBlock[];
  #bufferedBytes: number;
  /** Blocks that were given back, and those that the socket has reported: it may lag behind. */
  #releasedBlocks: number;
  #reportedBlocks: number;
  #owesDrain: boolean;
  #corks: number;
  #isPaused: boolean;
  /** Messages that arrived after a pause within a chunk, or before `open`. */
  #held: Uint8Array[];
  /** Bytes that have come of messages that are not whole, and the pieces that they came in. */
  #partBytes: number;
  #pieces: number;
  #ended: boolean;
  #destroyed: boolean;
  /** The WebSocket is closed; `onClose` follows once the held messages are delivered. */
  #closed: boolean;
  #error: Error | null;
  #httpRequest: HttpRequest | undefined;

  /**
   * @param webSocket open
   * @param socket that it goes over
   * @param peer whose certificate counts where the socket's own peer has shown none
   * @param messageBytesMax a configured limit, which `allowMessageBytes` must not change
   */
  constructor(
    webSocket: WebSocket,
    socket: Socket,
    peer: Peer = peerOf(socket),
    httpRequest?: HttpRequest,
    messageBytesMax?: number,
  ) {
    const isSecure = socket instanceof TLSSocket;
    this.kind = isSecure ? 'wss' : 'ws';
    this.remoteAddress = peer.remoteAddress;
    this.claimedAddress = peer.claimedAddress;
    this.remotePort = peer.remotePort;
    this.peerCertificate =
      (isSecure ? peerCertificateOf(socket) : undefined) ?? peer.peerCertificate;
    this.#webSocket = webSocket;
    this.#socket = socket;
    this.#messageBytesMax = messageBytesMax;
    this.#isAdmitted = false;
    this.#onTaken = error => this.#taken(error ?? null);
    this.#handlers = null;
    this.#pending = [];
    this.#bufferedBytes = 0;
    this.#releasedBlocks = 0;
    this.#reportedBlocks = 0;
    this.#owesDrain = false;
    this.#corks = 0;
    this.#isPaused = true;
    this.#held = [];
    this.#partBytes = 0;
    this.#pieces = 0;
    this.#ended = false;
    this.#destroyed = false;
    this.#closed = false;
    this.#error = null;
    this.#httpRequest = httpRequest;
    webSocket.pause();
    const onControl = (data: Buffer): void => this.#controlFrameArrived(data.length);
    webSocket.on('ping', onControl).on('pong', onControl);
    webSocket.on('message', (data, isBinary) => this.#receive(data as Buffer, isBinary));
    webSocket.on('error', error => this.#violated(error));
    // The WebSocket has read the chunk by then: its listener is older.
    socket.on('data', (chunk: Buffer) => this.#arrived(chunk.length));
    webSocket.on('close', () => this.#gone());
    // The WebSocket keeps the errors of its socket to itself.
    socket.on('error', error => this.#failed(error));
  }

  get bufferedBytes(): number {
    return this.#bufferedBytes;
  }

  takeHttpRequest(): HttpRequest | undefined {
    const request = this.#httpRequest;
    this.#httpRequest = undefined;
    return request;
  }

  open(handlers: StreamHandlers): void {
    if (this.#handlers !== null) throw new TypeError('stream has been opened before');
    this.#handlers = handlers;
    if (handlers.readsToEnd && this.#socket instanceof Socket) readToEnd(this.#socket);
    if (this.#closed && this.#held.length === 0) this.#finish();
    else this.resume();
  }

  write(bytes: Uint8Array, done?: () => void): void {
    if (!this.#isWritable()) done?.();
    else if (bytes.length === 0) this.#afterPending(done);
    else {
      this.#bufferedBytes += bytes.length;
      this.#pending.push({ bytes: bytes.length, done });
      const last = bytes.length - frameBytesMax;
      let offset = 0;
      for (; offset < last; offset += frameBytesMax) {
        this.#webSocket.send(bytes.subarray(offset, offset + frameBytesMax), binary);
      }
      this.#webSocket.send(bytes.subarray(offset), binary, this.#onTaken);
      this.#releaseTaken();
    }
  }

  allowMessageBytes(bytes: number): number {
    this.#isAdmitted = true;
    if (this.#messageBytesMax !== undefined) return Math.min(bytes, this.#messageBytesMax);
    setMessageLimit(this.#webSocket, bytes + sharedMessageBytes);
    return bytes;
  }

  probeWhenIdle(idleSeconds: number): void {
    if (this.#socket instanceof Socket)
      this.#socket.setKeepAlive(true, idleSeconds * 1000, probeIntervalMs);
  }

  cork(): void {
    if (!this.#isWritable()) return;
    this.#corks += 1;
    this.#socket.cork();
  }

  uncork(): void {
    if (this.#corks === 0) return;
    this.#corks -= 1;
    this.#socket.uncork();
    if (this.#corks === 0) this.#releaseTaken();
  }

  pause(): void {
    if (this.#ended || this.#handlers === null) return;
    this.#isPaused = true;
    this.#webSocket.pause();
  }

  resume(): void {
    if (this.#handlers === null) return;
    this.#isPaused = false;
    if (this.#held.length > 0 || this.#closed) queueMicrotask(() => this.#deliverHeld());
    else this.#webSocket.resume();
  }

  end(): void {
    if (this.#ended || this.#destroyed) return;
    this.#stopReading();
    this.#webSocket.close(statusNormal);
  }

  destroy(): void {
    if (this.#destroyed) return;
    this.#destroyed = true;
    this.#held = [];
    if (this.#closed) queueMicrotask(() => this.#finish());
    else this.#webSocket.terminate();
  }

  #isWritable(): boolean {
    return !this.#ended && !this.#destroyed && this.#webSocket.readyState === WebSocket.OPEN;
  }

  /** Drops further input, but keeps reading to find the peer's Close frame. */
  #stopReading(): void {
    this.#ended = true;
    this.#held = [];
    for (; this.#corks > 0; this.#corks -= 1) this.#socket.uncork();
    if (this.#closed) queueMicrotask(() => this.#finish());
    else this.#webSocket.resume();
  }

  /** A chunk has come, and all messages that end in it. */
  #arrived(bytes: number): void {
    this.#partBytes += bytes;
    this.#pieces += 1;
    if (this.#partBytes > 0) this.#handlers?.onPart?.(this.#partBytes + this.#pieces * pieceBytes);
  }

  /** A proxy or browser answers pings by itself, so they must not look like part of a message. */
  #controlFrameArrived(length: number): void {
    if (this.#isAdmitted) this.#partBytes -= frameBytes(length);
  }

  #violated(error: NodeJS.ErrnoException): void {
    if (!this.#destroyed && !this.#ended && this.#error === null) {
      const isTooLarge = error.code === 'WS_ERR_UNSUPPORTED_MESSAGE_LENGTH';
      const cause = isTooLarge ? tooLargeCause(this.#messageBytesMax) : error.message;
      this.#handlers?.onViolation?.(`WebSocket: ${cause}`, isTooLarge);
    }
    this.#failed(error);
  }

  #receive(data: Buffer, isBinary: boolean): void {
    this.#partBytes -= frameBytes(data.length);
    this.#pieces = 0;
    if (this.#ended || this.#destroyed) return;
    if (!isBinary) this.#refuseText();
    else if (data.length === 0) return;
    else if (this.#isPaused || this.#held.length > 0) this.#held.push(data);
    else this.#handlers?.onData(data);
  }

  /** [MQTT-6.0.0-1] */
  #refuseText(): void {
    const message = 'a text frame was received, expected binary frames only';
    this.#violated(Object.assign(new Error(message), { code: 'ERR_TEXT_FRAME' }));
    this.#stopReading();
    this.#webSocket.close(statusUnsupportedData);
    this.#socket.end();
  }

  #deliverHeld(): void {
    while (!this.#isPaused && this.#held.length > 0) this.#handlers?.onData(this.#held.shift()!);
    if (this.#isPaused) return;
    if (this.#closed) this.#finish();
    else this.#webSocket.resume();
  }

  /** Calls `done` of an empty block once all earlier blocks are done. */
  #afterPending(done: (() => void) | undefined): void {
    const last = this.#pending.at(-1);
    if (last === undefined) done?.();
    else if (done !== undefined) {
      const lastDone = last.done;
      last.done = () => {
        lastDone?.();
        done();
      };
    }
  }

  /** The socket has reported a block, which may have been given back already. */
  #taken(error: Error | null): void {
    // While closing, the kernel may still read blocks that it has not taken.
    if (error !== null || this.#destroyed || this.#closed) return;
    this.#reportedBlocks += 1;
    while (this.#releasedBlocks < this.#reportedBlocks) this.#releaseBlock();
    if (this.#bufferedBytes > 0 || !this.#owesDrain) return;
    this.#owesDrain = false;
    if (!this.#ended) this.#handlers?.onDrain();
  }

  /** Releases blocks that the kernel took at once, without waiting for their callbacks. */
  #releaseTaken(): void {
    if (this.#corks === 0 && this.#socket.writableLength === 0) {
      while (this.#pending.length > 0) this.#releaseBlock();
    }
    if (this.#bufferedBytes > 0) this.#owesDrain = true;
  }

  #releaseBlock(): void {
    this.#releasedBlocks += 1;
    const block = this.#pending.shift()!;
    this.#bufferedBytes -= block.bytes;
    block.done?.();
  }

  #failed(error: Error): void {
    if (!this.#destroyed && !this.#ended) this.#error ??= error;
  }

  #gone(): void {
    this.#closed = true;
    const pending = this.#pending;
    this.#pending = [];
    this.#bufferedBytes = 0;
    for (const { done } of pending) done?.();
    // A paused owner may still have packets to handle: it learns of the end when it resumes.
    const waits = this.#isPaused && this.#handlers?.readsToEnd;
    if (!waits || this.#ended || this.#destroyed) this.#finish();
  }

  #finish(): void {
    const handlers = this.#handlers;
    if (handlers === null || this.#held.length > 0) return;
    const isOrderly = this.#error === null && !this.#ended && !this.#destroyed;
    this.#ended = true;
    this.#destroyed = true;
    if (isOrderly) handlers.onEnd();
    handlers.onClose(this.#error);
    this.#handlers = finished;
  }
}

/** The size of a client's frame with `length` bytes of payload, including header and mask. */
function frameBytes(length: number): number {
  const lengthBytes = length < 126 ? 0 : length < 65_536 ? 2 : 8;
  return 2 + lengthBytes + 4 + length;
}

/** Takes the place of the owner's handlers after `onClose`. */
const finished: StreamHandlers = { onData() {}, onEnd() {}, onDrain() {}, onClose() {} };
