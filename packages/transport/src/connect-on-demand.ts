/**
 * Connecting by TLS and WebSocket, loaded when it is first done: a program that only speaks TCP starts
 * some 40 ms sooner without them.
 */

import { importWithRequire } from './import-with-require.ts';
import type { ByteStream } from './stream/byte-stream.ts';
import type { ConnectTlsOptions } from './tls/tls-connect.ts';
import type { ConnectWebSocketOptions } from './web-socket/web-socket-connect.ts';

/**
 * Connects, asking for the protocol `mqtt` (ALPN).
 *
 * @throws Error with a `code`: the system's (`ECONNREFUSED`, …), OpenSSL's for a handshake that
 *   failed or a certificate that is not trusted, `ETIMEDOUT` after `timeoutMs`, or `ABORT_ERR`,
 *   with the signal's reason as its `cause`
 */
export async function connectTls(options: ConnectTlsOptions): Promise<ByteStream> {
  const module = await import('./tls/tls-connect.ts');
  return module.connectTls(options);
}

/**
 * Connects, offering the subprotocol `mqtt`, which the server has to select.
 *
 * @throws Error with a `code`: the system's (`ECONNREFUSED`, …), OpenSSL's for a handshake that
 *   failed or a certificate that is not trusted, `EPROTO` when the server answers otherwise than
 *   with a WebSocket for `mqtt`, `ETIMEDOUT` after `timeoutMs`, or `ABORT_ERR`, with the signal's
 *   reason as its `cause`
 */
export async function connectWebSocket(options: ConnectWebSocketOptions): Promise<ByteStream> {
  const module = await importWithRequire(() => import('./web-socket/web-socket-connect.ts'));
  return module.connectWebSocket(options);
}
