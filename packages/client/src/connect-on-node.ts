/**
 * `connect` and `createClient` of the published package's main entry on Node. They use the global
 * WebSocket where it can reach the server. For other URLs, for `tls`, `headers` and `proxy`, and on
 * Node 20, which has no global WebSocket, they use Node's transports.
 */

import type { CallOptions } from './call-options.ts';
import type { Client } from './client.ts';
import { connect as connectOver, createClient as createOver, type ServerUrls } from './connect.ts';
import { nodeWebSocket } from './network/node-web-socket.ts';
import { nodeOptionIn } from './network/web-socket-transport.ts';
import { type NodeClientOptions, nodeTransport } from './node-transport.ts';
import type { ClientOptions } from './options/options.ts';

export async function connect(
  urls: ServerUrls,
  options: ClientOptions & CallOptions = {},
): Promise<Client> {
  return await connectOver(urls, withTransport(urls, options));
}

export function createClient(urls: ServerUrls, options: ClientOptions = {}): Client {
  return createOver(urls, withTransport(urls, options));
}

function withTransport<O extends ClientOptions>(urls: ServerUrls, options: O): O {
  if (options.transport !== undefined) return options;
  const isWebSocket = [urls].flat().every(url => /^wss?:$/.test(new URL(url).protocol));
  if (isWebSocket && typeof WebSocket !== 'undefined' && !nodeOptionIn(options))
    return { ...options, transport: nodeWebSocket };
  const nodeOptions: NodeClientOptions = options;
  return { ...options, transport: nodeTransport(urls, nodeOptions) };
}
