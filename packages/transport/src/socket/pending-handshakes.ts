/**
 * Tracks accepted connections during their handshakes: PROXY header, TLS and WebSocket upgrade. It
 * limits their duration and number; other files perform them.
 */

import type { Socket } from 'node:net';
import {
  type Clock,
  callGuarded,
  systemClock,
  type Timer,
  timeoutAfter,
  warnOnce,
} from '@godwit/runtime';
import { sentNothing } from '@godwit/runtime/internal';
import { Networks } from '../stream/networks.ts';
import { type Peer, peerOf } from '../stream/peer.ts';
import { HandshakeBacklog } from './handshake-backlog.ts';
import type { ProxyHeader } from './proxy-header.ts';

/** The handshake options of every listener. */
export interface ArrivalOptions {
  /**
   * Networks of trusted proxies, such as `10.0.0.0/8`. Every connection must then come from one of
   * them and begin with a PROXY header (version 1 or 2). On a Unix socket, the file's permissions
   * decide who may connect. Off by default.
   */
  readonly proxyProtocol?: readonly string[] | undefined;
  /** Time limit for all handshakes of a connection, in milliseconds; 10,000 by default. */
  readonly handshakeTimeoutMs?: number | undefined;
  /** How many may be that far; one more closes the one that has taken longest. 4,096 by default. */
  readonly handshakesMax?: number | undefined;
  /** The clock for `handshakeTimeoutMs`; the system's by default. */
  readonly clock?: Clock | undefined;
  /** A connection was refused, or did not become a stream; it cost that connection only. */
  readonly onHandshakeError?: ((error: Error, remoteAddress: string) => void) | undefined;
}

/** A way to take the header off a kind of socket. */
type ReadHeader = (
  socket: Socket,
  handlers: {
    onHeader: (header: ProxyHeader, rest: Uint8Array) => void;
    onError: (error: Error) => void;
  },
) => void;

export const handshakeMsDefault = 10_000;
export const handshakesMaxDefault = 4096;

export class PendingHandshakes {
  readonly #options: ArrivalOptions;
  readonly #proxies: Networks | null;
  /** Oldest first. */
  readonly #waiting: Set<PendingHandshake>;
  readonly #backlog = new HandshakeBacklog<PendingHandshake>();
  #isOpen: boolean;

  /** @throws RangeError when `proxyProtocol` has something that is no network */
  constructor(options: ArrivalOptions) {
    this.#options = options;
    this.#proxies =
      options.proxyProtocol === undefined ? null : new Networks(options.proxyProtocol);
    this.#waiting = new Set();
    this.#isOpen = true;
  }

  /**
   * @param readHeader for the kind of socket
   * @param onward goes on with the connection, which is still one that arrives; `rest` came first
   */
  begin(
    socket: Socket,
    readHeader: ReadHeader,
    onward: (handshake: PendingHandshake, rest: Uint8Array) => void,
  ): void {
    if (!this.#isOpen) {
      socket.destroy();
      return;
    }
    const handshake = this.add(socket);
    if (this.#proxies === null) {
      onward(handshake, nothing);
      return;
    }
    const { remoteAddress } = handshake.peer;
    // A Unix socket's peer has no address.
    if (remoteAddress !== '' && !this.#proxies.has(remoteAddress)) {
      handshake.fail(new Error('is none of the proxies that may connect'));
      return;
    }
    socket.once('end', handshake.ended);
    readHeader(socket, {
      onError: error => handshake.fail(error),
      onHeader({ client, length }, rest) {
        handshake.headerBytes = length;
        socket.off('end', handshake.ended);
        if (handshake.isOver) return;
        if (client !== null) handshake.peer = client;
        onward(handshake, rest);
      },
    });
  }

  /** Closes all connections whose handshake is unfinished. */
  close(): void {
    this.#isOpen = false;
    for (const handshake of this.#waiting) handshake.drop();
  }

  /** Starts the handshake deadline of a connection, without reading a PROXY header. */
  add(socket: Socket): PendingHandshake {
    const {
      clock = systemClock,
      handshakeTimeoutMs: ms = handshakeMsDefault,
      handshakesMax = handshakesMaxDefault,
    } = this.#options;
    // A new client is more likely to be honest than one whose handshake has taken seconds.
    if (this.#waiting.size >= handshakesMax) {
      const oldest = this.#backlog.surplus ?? this.#waiting.values().next().value!;
      oldest.fail(new Error(`was the oldest of ${handshakesMax} that had not finished`));
    }
    const handshake = new PendingHandshake(socket, this.#waiting, this.#options, this.#backlog);
    handshake.deadline = timeoutAfter(clock, ms, () => {
      handshake.fail(new Error(`had not finished after ${ms} ms`));
    });
    return handshake;
  }
}

/** One connection that is not a stream yet. */
export class PendingHandshake {
  readonly socket: Socket;
  /** Whom the stream will be from. */
  peer: Peer;
  deadline: Timer | null;
  /** The size of the PROXY header; 0 without one. */
  headerBytes = 0;
  /** The other end has closed too early. */
  readonly ended: () => void;
  /** The listener's handshakes that wait for TLS to begin. */
  readonly backlog: HandshakeBacklog<PendingHandshake>;
  readonly #waiting: Set<PendingHandshake>;
  readonly #options: ArrivalOptions;
  readonly #failed: (error: Error) => void;
  readonly #closed: () => void;
  #isReported = false;

  constructor(
    socket: Socket,
    waiting: Set<PendingHandshake>,
    options: ArrivalOptions,
    backlog: HandshakeBacklog<PendingHandshake>,
  ) {
    this.backlog = backlog;
    this.socket = socket;
    this.peer = peerOf(socket);
    this.deadline = null;
    this.ended = () => this.lost(new Error('closed before its PROXY header was whole'));
    this.#waiting = waiting;
    this.#options = options;
    this.#failed = error => this.lost(error);
    this.#closed = () => void this.complete();
    waiting.add(this);
    socket.on('error', this.#failed);
    socket.on('close', this.#closed);
  }

  get isOver(): boolean {
    return !this.#waiting.has(this);
  }

  /** Marks the handshake as finished. @returns false if the connection was already dropped */
  complete(): boolean {
    if (!this.#waiting.delete(this)) return false;
    this.backlog.delete(this);
    this.deadline?.cancel();
    this.socket.off('close', this.#closed);
    // A pending error needs a listener; the stream has added its own by then.
    queueMicrotask(() => this.socket.off('error', this.#failed));
    return true;
  }

  /**
   * Reports the failed handshake and closes the connection.
   * @param top the TLS socket, if any; the raw socket must not be destroyed during its events
   */
  fail(error: Error, top: Socket = this.socket): void {
    this.report(error);
    this.drop(top);
  }

  /** Like {@link fail}, for a client that has closed or reset the connection. */
  lost(error: Error): void {
    const isSilent = this.socket.bytesRead === this.headerBytes;
    this.fail(isSilent ? Object.assign(error, { reason: sentNothing }) : error);
  }

  /** Tells the listener's `onHandshakeError` why this handshake failed, at most once. */
  report(error: Error): void {
    if (this.isOver || this.#isReported) return;
    this.#isReported = true;
    callGuarded(
      () => this.#options.onHandshakeError?.(error, this.peer.remoteAddress),
      thrown => warnOnce(this.#options, 'onHandshakeError', thrown),
    );
  }

  drop(top: Socket = this.socket): void {
    this.#waiting.delete(this);
    this.backlog.delete(this);
    this.deadline?.cancel();
    top.destroy();
  }
}

const nothing = new Uint8Array(0);
