/** Opens the stream that the URL of a server stands for, whatever the transport. */

import { connectTls, connectWebSocket } from './connect-on-demand.ts';
import { proxyAddress } from './proxy/proxy-address.ts';
import { connectTcp } from './socket/tcp-connect.ts';
import { connectUnix } from './socket/unix-connect.ts';
import type { AttemptOptions } from './stream/attempt.ts';
import type { ByteStream } from './stream/byte-stream.ts';
import { serverPlace } from './stream/server-url.ts';
import type { TlsClientOptions } from './tls/tls-connect.ts';

/** Options of {@link connectUrl}. A transport ignores the options that it does not use. */
export interface ConnectUrlOptions extends AttemptOptions {
  /** For `mqtts:` and `wss:`. */
  readonly tls?: TlsClientOptions;
  /** HTTP request headers for `ws:` and `wss:`. */
  readonly headers?: Readonly<Record<string, string>>;
  /** For `ws:` and `wss:`: upper bound on one WebSocket message, in bytes. Default: 16 MiB. */
  readonly messageBytesMax?: number;
  /** For `ws:` and `wss:`: options of the package `ws`, as with `connectWebSocket`. */
  readonly wsOptions?: object;
  /** As with `connectTcp`; not for `unix:`. */
  readonly proxy?: string | URL;
  /** As with `connectTcp`; not for `unix:`. */
  readonly localAddress?: string;
}

/** @throws TypeError if {@link connectUrl} does not support the URL, or not through a proxy */
export function checkServerUrl(
  url: URL | string,
  { proxy }: Pick<ConnectUrlOptions, 'proxy'> = {},
): void {
  const { transport } = serverPlace(url);
  if (proxy === undefined) return;
  if (transport === 'unix') throw new TypeError('a Unix socket is not reached through a proxy');
  proxyAddress(proxy);
}

/**
 * Connects to `mqtt://host[:1883]` (also `tcp:`), `mqtts://host[:8883]` (also `tls:`),
 * `ws://host[:80]/path`, `wss://host[:443]/path`, or the Unix socket `unix:/path`. Credentials in
 * the URL are not looked at.
 *
 * @throws Error as `connectTcp`, `connectTls`, `connectWebSocket` and `connectUnix`
 * @throws TypeError as {@link checkServerUrl}
 */
export async function connectUrl(url: URL, options: ConnectUrlOptions = {}): Promise<ByteStream> {
  checkServerUrl(url, options);
  const { tls, headers, proxy, localAddress, messageBytesMax, wsOptions, ...attempt } = options;
  const { transport, host, port, path } = serverPlace(url);
  if (transport === 'unix') return connectUnix({ path, ...attempt });
  if (transport === 'webSocket') {
    const plain = new URL(url);
    plain.username = '';
    plain.password = '';
    plain.hash = '';
    const bound = localAddress === undefined ? wsOptions : { localAddress, ...wsOptions };
    const webSocket = { url: plain.href, headers, messageBytesMax, wsOptions: bound };
    return connectWebSocket({ ...webSocket, tls, proxy, ...attempt });
  }
  if (transport === 'tls') return connectTls({ host, port, tls, proxy, localAddress, ...attempt });
  return connectTcp({ host, port, proxy, localAddress, ...attempt });
}
