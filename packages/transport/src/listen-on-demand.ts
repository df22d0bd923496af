/** Listening for TLS and WebSocket, loaded when it is first done, as in connect-on-demand.ts. */

import type { Server } from 'node:http';
import { importWithRequire } from './import-with-require.ts';
import type { ByteStream } from './stream/byte-stream.ts';
import { guardOnStream } from './stream/guard-on-stream.ts';
import type { ListenTlsOptions, TlsListener } from './tls/tls-listener.ts';
import type { AttachOptions } from './web-socket/attach-web-socket.ts';
import type { Upgrade } from './web-socket/upgrade.ts';
import type { ListenWebSocketOptions } from './web-socket/web-socket-listener.ts';

/**
 * Binds and listens. The protocol is `mqtt` to clients that ask (ALPN).
 *
 * @param onStream gets each connection once it is secured; calls `open` on it, at once or later
 * @throws Error with the system's `code` (`EADDRINUSE`, `EACCES`, …), or OpenSSL's for a
 *   certificate or key that cannot be used
 */
export async function listenTls(
  options: ListenTlsOptions,
  onStream: (stream: ByteStream) => void,
): Promise<TlsListener> {
  const module = await import('./tls/tls-listener.ts');
  return module.listenTls(options, guardOnStream(onStream));
}

/**
 * Binds and listens for WebSockets that offer the subprotocol `mqtt`, or `mqttv3.1`.
 *
 * @param onStream gets each connection after its handshake; calls `open` on it, at once or later
 * @throws Error with the system's `code` (`EADDRINUSE`, `EACCES`, …), or OpenSSL's for a
 *   certificate or key that cannot be used
 */
export async function listenWebSocket(
  options: ListenWebSocketOptions,
  onStream: (stream: ByteStream) => void,
): Promise<TlsListener> {
  const module = await importWithRequire(() => import('./web-socket/web-socket-listener.ts'));
  return module.listenWebSocket(options, guardOnStream(onStream));
}

/**
 * Takes over a connection on which an HTTP server of somebody else's was asked for a WebSocket that
 * carries MQTT. Whether the path is right, and who asks may, has been found out before. What offers
 * neither the subprotocol `mqtt` nor `mqttv3.1` is refused.
 *
 * @param onStream gets it after the handshake; calls `open` on it, at once or later
 * @example
 * server.on('upgrade', (request, socket, head) => {
 *   void acceptWebSocket({ request, socket, head }, stream => broker.accept(stream));
 * });
 */
export async function acceptWebSocket(
  upgrade: Upgrade,
  onStream: (stream: ByteStream) => void,
): Promise<void> {
  const { socket } = upgrade;
  // The HTTP server no longer handles this socket's errors.
  socket.on('error', () => socket.destroy());
  const module = await importWithRequire(() => import('./web-socket/web-socket-upgrade.ts'));
  module.acceptWebSocket(upgrade, guardOnStream(onStream));
}

/**
 * Like {@link acceptWebSocket}, with the options of {@link attachWebSocket}. Any path is accepted
 * by default.
 *
 * @throws RangeError for an invalid option; the caller then has to answer the request
 */
export async function handleWebSocketUpgrade(
  upgrade: Upgrade,
  options: Omit<AttachOptions, 'handshakesMax'>,
  onStream: (stream: ByteStream) => void,
): Promise<void> {
  const { socket } = upgrade;
  // The HTTP server no longer handles this socket's errors.
  socket.on('error', () => socket.destroy());
  const module = await importWithRequire(() => import('./web-socket/attach-web-socket.ts'));
  module.handleWebSocketUpgrade(upgrade, options, guardOnStream(onStream));
}

/**
 * Takes the WebSockets for MQTT of an HTTP or HTTPS server that exists: requests for `path` that
 * offer the subprotocol `mqtt`, or `mqttv3.1`. Other requests, for other WebSockets too, are left to
 * the server's other listeners; those that are nobody's are answered 404.
 *
 * @returns a function that ends it; streams that are open stay open
 * @throws RangeError when `forwardedFor` has something that is no network
 */
export async function attachWebSocket(
  server: Server,
  options: AttachOptions,
  onStream: (stream: ByteStream) => void,
): Promise<() => void> {
  const module = await importWithRequire(() => import('./web-socket/attach-web-socket.ts'));
  return module.attachWebSocket(server, options, guardOnStream(onStream));
}
