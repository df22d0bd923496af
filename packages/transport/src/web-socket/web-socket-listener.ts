/** Listens for WebSockets as byte streams, with or without TLS; all other HTTP is refused. */

import type { IncomingMessage, Server } from 'node:http';
import type { Socket } from 'node:net';
import { closedAfterTls, withProtocolUnlessHttp } from '@godwit/runtime/internal';
import { bindPort, type Handle, type ListenPortOptions } from '../socket/bound-server.ts';
import { type PendingHandshake, PendingHandshakes } from '../socket/pending-handshakes.ts';
import { readSocketHeader } from '../socket/proxy-reader.ts';
import { connectionSocket } from '../socket/socket-stream.ts';
import type { ByteStream } from '../stream/byte-stream.ts';
import { TlsAcceptor } from '../tls/tls-acceptor.ts';
import type { TlsListener } from '../tls/tls-listener.ts';
import type { NodeTlsOptions, TlsServerOptions } from '../tls/tls-options.ts';
import { refuseUpgrade } from './upgrade.ts';
import { type UpgradeOptions, Upgrades } from './upgrades.ts';
import { headerBytesMax } from './web-socket-rules.ts';

/** Options of {@link listenWebSocket}. */
export interface ListenWebSocketOptions extends ListenPortOptions, UpgradeOptions {
  /** Speaks TLS first. */
  readonly tls?: TlsServerOptions | NodeTlsOptions;
}

/** Implements `listenWebSocket`, which is documented in listen-on-demand.ts. */
export async function listenWebSocket(
  options: ListenWebSocketOptions,
  onStream: (stream: ByteStream) => void,
): Promise<TlsListener> {
  const { tls } = options;
  const handshakes = new PendingHandshakes(options);
  const requests = new Requests(options, onStream);
  const onSecure = (socket: Socket, handshake: PendingHandshake): void =>
    requests.accept(socket, handshake);
  const acceptor = tls === undefined ? null : new TlsAcceptor(tls, 'http/1.1', onSecure);
  const accept = (handle: Handle): void =>
    handshakes.begin(connectionSocket(handle), readSocketHeader, handshake => {
      if (acceptor === null) requests.accept(handshake.socket, handshake);
      else acceptor.accept(handshake);
    });
  const listener = await bindPort(options, accept, handshakes);
  return {
    ...listener,
    updateSecureContext(credentials) {
      if (acceptor === null) throw new TypeError('the listener does without TLS');
      acceptor.update(credentials);
    },
  };
}

/** Connections from being accepted to being WebSockets; all other HTTP is refused. */
class Requests {
  readonly #upgrades: Upgrades;
  readonly #onStream: (stream: ByteStream) => void;
  readonly #http: Server;
  readonly #handshakes: WeakMap<Socket, PendingHandshake>;

  constructor(options: ListenWebSocketOptions, onStream: (stream: ByteStream) => void) {
    this.#upgrades = new Upgrades(options);
    this.#onStream = onStream;
    this.#handshakes = new WeakMap();
    // An import of `node:http` would also load Node's `fetch`, which takes 16 MB.
    const { createServer } = process.getBuiltinModule('node:http');
    this.#http = createServer({ maxHeaderSize: headerBytesMax, requireHostHeader: false });
    for (const event of ['request', 'checkContinue', 'checkExpectation']) {
      this.#http.on(event, request => this.#upgrade(request, request.socket, Buffer.alloc(0)));
    }
    for (const event of ['upgrade', 'connect']) {
      this.#http.on(event, (request, socket, head) => this.#upgrade(request, socket, head));
    }
    this.#http.on('clientError', (error, socket) => this.#fail(error, socket as Socket));
  }

  /** @param socket that the request comes over: the pending handshake's own, or the secured one on it */
  accept(socket: Socket, handshake: PendingHandshake): void {
    this.#handshakes.set(socket, handshake);
    if (socket !== handshake.socket)
      socket.once(
        'end',
        () => socket.bytesRead === 0 && handshake.report(new Error(closedAfterTls)),
      );
    this.#http.emit('connection', socket);
  }

  /** Refuses a request that is not HTTP. */
  #fail(error: NodeJS.ErrnoException & { rawPacket?: Buffer }, socket: Socket): void {
    const first = error.rawPacket ?? Buffer.alloc(0);
    this.#handshakes
      .get(socket)!
      .report(withProtocolUnlessHttp(error, first, 'encrypted' in socket));
    if (socket.writable) refuseUpgrade(socket, error.code === 'HPE_HEADER_OVERFLOW' ? 431 : 400);
    else socket.destroy();
  }

  /** Answers the first request of a connection; any answer but an upgrade closes it. */
  #upgrade(request: IncomingMessage, socket: Socket, head: Buffer): void {
    if (!socket.writable) return;
    const handshake = this.#handshakes.get(socket)!;
    this.#upgrades.accept({ request, socket, head, handshake }, this.#onStream);
  }
}
