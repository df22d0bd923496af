/**
 * Makes one TLS connection look like a plain socket to its owner: it encrypts writes and decrypts
 * reads. Plaintext counts as taken only when the kernel has all of its ciphertext, so a slow peer
 * costs at most one encrypted piece beside the owner's own backlog.
 */
import { constants } from 'node:os';
import {
  type SocketCalls,
  type SocketHost,
  type SocketOwner,
  type Sockets,
  Watch,
} from '../sockets.ts';
import { Decrypted, encryptBytesMax, type TlsCodec } from './tls-codec.ts';

const tryAgain = -constants.errno.EAGAIN;
const protocolError = -constants.errno.EPROTO;
/** Upper bound on unsent ciphertext, for a peer that provokes alerts and never reads them. */
const unsentBytesMax = 256 * 1024;
/** OpenSSL itself cuts longer data into records of this size. */
const fullRecordBytes = 16_384;

export class TlsSocket implements SocketHost, SocketCalls, SocketOwner {
  readonly #sockets: Sockets;
  readonly #codec: TlsCodec;
  readonly #fd: number;
  readonly #recordBytesMax: number;
  #owner: SocketOwner | null = null;
  /** Until the handshake is over, the owner receives ciphertext. */
  #isSecured = false;
  /** The events that the owner waits for. */
  #wanted: number = Watch.nothing;
  /** The events that the kernel reports. */
  #watched: number = Watch.nothing;
  /** Ciphertext that arrived with the end of the handshake and is not decrypted yet. */
  #early: Uint8Array | null = null;
  /** `Decrypted.peerClosed` or `Decrypted.broken` once the input has ended; otherwise 0. */
  #inputEnd = 0;
  /** Ciphertext that the kernel has not taken. */
  #unsent: Uint8Array | null = null;
  /** Bytes at the front of the owner's backlog that are already encrypted. */
  #encryptedBytes = 0;
  /** The system's error of a failed write; every later write returns it too. */
  #writeError = 0;
  /** The socket is to be shut down for writing once all ciphertext is sent. */
  #isFinishing = false;

  constructor(sockets: Sockets, codec: TlsCodec, fd: number, recordBytesMax: number) {
    this.#sockets = sockets;
    this.#codec = codec;
    this.#fd = fd;
    this.#recordBytesMax = recordBytesMax;
    sockets.own(fd, this);
  }

  /** Starts decrypting, with `early` as the first input. */
  secure(early: Uint8Array): void {
    this.#isSecured = true;
    this.#early = early.length === 0 ? null : early;
  }

  /** Sends the handshake messages and alerts that the codec has produced. */
  sendOutput(): void {
    const output = this.#codec.native.takeOutput(this.#fd);
    if (output === undefined || this.#writeError !== 0) return;
    if (this.#unsent === null) this.#send(output);
    else if (this.#unsent.length > unsentBytesMax) this.failed(-constants.errno.ENOBUFS);
    else this.#unsent = Buffer.concat([this.#unsent, output]);
  }

  // Calls from the owner.

  get native(): SocketCalls {
    return this;
  }

  own(_fd: number, owner: SocketOwner | null): void {
    this.#owner = owner;
  }

  later(owner: SocketOwner): void {
    this.#sockets.later(owner);
  }

  watch(_fd: number, what: number): number {
    this.#wanted = what;
    if (this.#early !== null || this.#inputEnd !== 0) this.#settleIfReading();
    return this.#updateWatch();
  }

  write(_fd: number, bytes: Uint8Array, from: number): number {
    if (this.#isBehind()) return this.#catchUp();
    let at = from;
    while (at < bytes.length) {
      const isWhole = at === 0 && bytes.length <= encryptBytesMax;
      const piece = isWhole ? bytes : bytes.subarray(at, at + encryptBytesMax);
      const records = this.#encrypt(piece);
      if (records === null) return protocolError;
      this.#send(records);
      if (this.#writeError !== 0) return this.#writeError;
      if (this.#unsent !== null) {
        this.#encryptedBytes = piece.length;
        return at === from ? tryAgain : at - from;
      }
      at += piece.length;
    }
    return at - from;
  }

  writeAll(fd: number, blocks: readonly Uint8Array[], from: number): number {
    if (this.#isBehind()) return this.#catchUp();
    const { joined } = this.#codec;
    let length = 0;
    for (let index = 0; index < blocks.length && length < joined.length; index += 1) {
      const start = index === 0 ? from : 0;
      const part = blocks[index].subarray(start, start + joined.length - length);
      joined.set(part, length);
      length += part.length;
    }
    return this.write(fd, joined.subarray(0, length), 0);
  }

  finish(fd: number): number {
    this.#codec.native.notifyClose(fd);
    this.sendOutput();
    this.#isFinishing = this.#unsent !== null;
    return this.#isFinishing ? 0 : this.#sockets.native.finish(fd);
  }

  probe(fd: number, idleSeconds: number): void {
    this.#sockets.native.probe?.(fd, idleSeconds);
  }

  close(fd: number, isOrderly = false): void {
    this.#owner = null;
    if (isOrderly) {
      this.#codec.native.notifyClose(fd);
      this.sendOutput();
    }
    this.#codec.native.release(fd);
    this.#sockets.own(fd, null);
    this.#sockets.native.close(fd);
  }

  // Calls from the sockets.

  received(chunk: Uint8Array): void {
    if (!this.#isSecured) {
      this.#owner?.received(chunk);
      return;
    }
    if (this.#inputEnd !== 0) return;
    const { native, plaintext } = this.#codec;
    const result = native.decrypt(this.#fd, chunk);
    const length = result & Decrypted.bytesMask;
    this.#inputEnd = result & (Decrypted.peerClosed | Decrypted.broken);
    if (this.#inputEnd !== 0) this.#settleIfReading();
    if ((result & Decrypted.hasOutput) !== 0) this.sendOutput();
    if (length > 0) this.#owner?.received(plaintext.subarray(0, length));
  }

  peerEnded(): void {
    this.#owner?.peerEnded();
  }

  failed(code: number): void {
    this.#owner?.failed(code);
  }

  writable(): void {
    if (this.#unsent !== null) this.#send(this.#unsent);
    if (this.#unsent !== null) return;
    const code = this.#updateWatch();
    if (code < 0) this.failed(code);
    else if (this.#isFinishing) this.finish(this.#fd);
    else if ((this.#wanted & Watch.write) !== 0) this.#owner?.writable();
  }

  /** Delivers input that the kernel will not report again. */
  settle(): void {
    if (this.#owner === null || (this.#wanted & Watch.read) === 0) return;
    const early = this.#early;
    this.#early = null;
    if (early !== null) this.received(early);
    else if (this.#inputEnd === Decrypted.peerClosed) this.peerEnded();
    else if (this.#inputEnd !== 0) this.failed(protocolError);
  }

  /** @returns the records in a shared buffer, or null if the session is broken */
  #encrypt(bytes: Uint8Array): Uint8Array | null {
    const { native, ciphertext, records } = this.#codec;
    const step = this.#recordBytesMax;
    if (bytes.length <= step || step === fullRecordBytes) {
      const length = native.encrypt(this.#fd, bytes);
      return length < 0 ? null : ciphertext.subarray(0, length);
    }
    let end = 0;
    for (let at = 0; at < bytes.length; at += step) {
      const length = native.encrypt(this.#fd, bytes.subarray(at, at + step));
      if (length < 0) return null;
      records.set(ciphertext.subarray(0, length), end);
      end += length;
    }
    return records.subarray(0, end);
  }

  #settleIfReading(): void {
    if ((this.#wanted & Watch.read) !== 0) this.#sockets.later(this);
  }

  #isBehind(): boolean {
    return this.#unsent !== null || this.#encryptedBytes > 0 || this.#writeError !== 0;
  }

  /** Answers a write that repeats plaintext which is already encrypted, or that has to wait. */
  #catchUp(): number {
    if (this.#writeError !== 0) return this.#writeError;
    if (this.#unsent !== null) return tryAgain;
    const taken = this.#encryptedBytes;
    this.#encryptedBytes = 0;
    return taken;
  }

  /** Writes `ciphertext`, and keeps a copy of the part that the kernel does not take. */
  #send(ciphertext: Uint8Array): void {
    const taken = this.#sockets.native.write(this.#fd, ciphertext, 0);
    this.#unsent = null;
    if (taken === ciphertext.length) return;
    if (taken < 0 && taken !== tryAgain) this.#writeError = taken;
    else {
      this.#unsent = new Uint8Array(ciphertext.subarray(Math.max(0, taken)));
      this.#writeError = this.#updateWatch();
    }
  }

  #updateWatch(): number {
    const what = this.#unsent === null ? this.#wanted : this.#wanted | Watch.write;
    const before = this.#watched;
    if (what === before) return 0;
    this.#watched = what;
    return this.#sockets.native.watch(this.#fd, what, before);
  }
}
