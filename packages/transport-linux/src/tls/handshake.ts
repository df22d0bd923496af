/** One connection from being accepted until it is a TLS stream, or is refused. */
import { X509Certificate } from 'node:crypto';
import { callGuarded, systemClock, type Timer, timeoutAfter, warnOnce } from '@godwit/runtime';
import type { ByteStream, PeerCertificate } from '@godwit/transport';
import type { ListenTlsOptions } from '@godwit/transport/node';
import {
  describeCertificate,
  handshakeMsDefault,
  handshakeRecord,
  isRecordWhole,
  requiresTrust,
} from '@godwit/transport/tls-server';
import { NativeStream } from '../native-stream.ts';
import { type SocketOwner, type Sockets, Watch } from '../sockets.ts';
import { systemError } from '../system-error.ts';
import type { HandshakeQueue, HandshakeStep } from './handshake-queue.ts';
import type { HandshakeOutcome, TlsCodec } from './tls-codec.ts';
import { TlsSocket } from './tls-socket.ts';

/** The parts of a listener that its handshakes share. */
export interface HandshakeContext {
  readonly sockets: Sockets;
  readonly codec: TlsCodec;
  readonly queue: HandshakeQueue;
  readonly options: ListenTlsOptions;
  /** Oldest first. */
  readonly unfinished: Set<Handshake>;
  readonly onStream: (stream: ByteStream) => void;
  credentials: object;
}

const nothing: Buffer = Buffer.alloc(0);

export class Handshake implements SocketOwner, HandshakeStep {
  readonly fd: number;
  readonly #context: HandshakeContext;
  readonly #socket: TlsSocket;
  readonly #address: string;
  readonly #port: number;
  readonly #deadline: Timer;
  /** The input of the next or the running step. */
  #input = nothing;
  #isBegun = false;

  constructor(context: HandshakeContext, fd: number, address: string, port: number) {
    const { clock = systemClock, handshakeTimeoutMs: ms = handshakeMsDefault } = context.options;
    this.fd = fd;
    this.#context = context;
    this.#socket = new TlsSocket(context.sockets, context.codec, fd);
    this.#address = address;
    this.#port = port;
    this.#deadline = timeoutAfter(clock, ms, () =>
      this.refuse(new Error(`had not finished after ${ms} ms`)),
    );
  }

  start(): void {
    this.#context.unfinished.add(this);
    this.#socket.own(this.fd, this);
    this.#watch(Watch.read);
  }

  /** Closes the connection and calls `onHandshakeError`, unless the handshake is over. */
  refuse(error: Error): void {
    const { options, unfinished } = this.#context;
    if (!unfinished.has(this)) return;
    this.close();
    callGuarded(
      () => options.onHandshakeError?.(error, this.#address),
      thrown => warnOnce(options, 'onHandshakeError', thrown),
    );
  }

  close(): void {
    if (this.#leave()) this.#socket.close(this.fd);
  }

  received(chunk: Uint8Array): void {
    this.#input = Buffer.concat([this.#input, chunk]);
    if (!this.#isBegun && this.#input[0] !== handshakeRecord) {
      this.refuse(new Error('does not speak TLS'));
      return;
    }
    // OpenSSL gets no memory for a client that has not even sent its first record.
    if (!this.#isBegun && !isRecordWhole(this.#input)) return;
    this.#context.queue.add(this, this.#isBegun);
    this.#watch(Watch.nothing);
  }

  peerEnded(): void {
    const missing = this.#isBegun ? 'its handshake was over' : 'its ClientHello was whole';
    this.refuse(new Error(`closed before ${missing}`));
  }

  failed(code: number): void {
    this.refuse(systemError(code, 'read'));
  }

  writable(): void {}

  settle(): void {}

  beforeStep(): void {
    const { codec, credentials, unfinished } = this.#context;
    if (!unfinished.has(this)) return;
    try {
      if (!this.#isBegun) codec.native.create(this.fd, credentials);
      this.#isBegun = true;
      codec.native.feed(this.fd, this.#input);
    } catch (error) {
      this.refuse(error as Error);
    }
  }

  afterStep(): void {
    const { codec, unfinished } = this.#context;
    // After a close, the file descriptor may belong to another connection.
    if (!unfinished.has(this)) return;
    const input = this.#input;
    this.#input = nothing;
    try {
      const outcome = codec.native.takeOutcome(this.fd);
      const { failure, unreadBytes } = outcome;
      this.#socket.sendOutput();
      if (failure !== undefined) this.refuse(new Error(`TLS handshake failed: ${failure}`));
      else if (unreadBytes === undefined) this.#watch(Watch.read);
      else this.#admit(outcome, input.subarray(input.length - unreadBytes));
    } catch (error) {
      this.refuse(error as Error);
    }
  }

  /** @throws Error if the client lacks a trusted certificate and needs one */
  #admit({ trustedCertificate, distrust }: HandshakeOutcome, early: Uint8Array): void {
    const { options, onStream } = this.#context;
    if (trustedCertificate === undefined && requiresTrust(options.tls, distrust !== undefined)) {
      const why = distrust ?? 'UNABLE_TO_GET_ISSUER_CERT';
      throw new Error(`the certificate of the client is refused: ${why}`);
    }
    const certificate =
      trustedCertificate && describeCertificate(new X509Certificate(trustedCertificate));
    if (!this.#leave()) return;
    this.#socket.secure(early);
    const stream = new TlsStream(this.#socket, this.fd, this.#address, this.#port);
    stream.peerCertificate = certificate;
    onStream(stream);
  }

  #watch(what: number): void {
    const code = this.#socket.watch(this.fd, what);
    if (code < 0) this.failed(code);
  }

  /** @returns false if the handshake was already over */
  #leave(): boolean {
    this.#deadline.cancel();
    this.#context.queue.remove(this);
    return this.#context.unfinished.delete(this);
  }
}

class TlsStream extends NativeStream {
  peerCertificate: PeerCertificate | undefined;

  override get kind(): string {
    return 'tls';
  }

  /** Always waits for the peer: its close_notify would reset a closed socket, and lose our data. */
  override end(): void {
    super.end();
  }
}
