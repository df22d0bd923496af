/** How a client on Node reaches a server: by whatever transport its URL names. */
import { checkServerUrl, connectUrl, type TlsClientOptions } from '@godwit/transport/connect';
import type { ServerUrls } from './connect.ts';
import type { ClientOptions } from './options.ts';
import type { Transport } from './transport.ts';
import { webSocketTransport } from './web-socket-transport.ts';

/** How Node reaches the server; without effect beside the option `transport`. */
export interface NodeClientOptions extends ClientOptions {
  /** For `mqtts:` and `wss:`. */
  tls?: TlsClientOptions;
  /** Of the HTTP request, for `ws:` and `wss:`. */
  headers?: Readonly<Record<string, string>>;
  /**
   * Goes through `socks5://[user:password@]host[:1080]` or `http://[user:password@]host[:8080]`
   * (CONNECT), which looks up the server's name; TLS is spoken with the server all the same.
   */
  proxy?: string | URL;
}

/** @throws TypeError for a URL that there is no way to, or not with these options */
export function nodeTransport(
  urls: ServerUrls,
  { tls, headers, proxy }: Pick<NodeClientOptions, 'tls' | 'headers' | 'proxy'>,
): Transport {
  for (const url of [urls].flat()) {
    checkServerUrl(url, { proxy });
    if (isOnlyStandard(new URL(url)) && (tls ?? headers ?? proxy) !== undefined) {
      throw new TypeError('Bun has no WebSocket with tls, headers or proxy');
    }
  }
  return (url, { signal }) =>
    isOnlyStandard(url)
      ? webSocketTransport(url, { signal })
      : connectUrl(url, { tls, headers, proxy, signal });
}

/** Bun's `ws` does not let others have its socket; there the WebSocket of browsers has to do. */
function isOnlyStandard({ protocol }: URL): boolean {
  return 'bun' in process.versions && /^wss?:$/.test(protocol);
}
