/** The client on Node: the same client, with all of Node's transports behind the URL. */
import type { Client } from './client.ts';
import { connect as connectOver, createClient as createOver, type ServerUrls } from './connect.ts';
import { diagnose, diagnosed } from './diagnostics.ts';
import './explain.ts';
import type { CallOptions } from './call-options.ts';
import { type NodeClientOptions, nodeTransport } from './node-transport.ts';

export type { TlsClientOptions } from '@godwit/transport/connect';
export { fileStore } from './file-store/file-store.ts';
export type { NodeClientOptions } from './node-transport.ts';

/**
 * Connects to `mqtt://host[:1883]`, `mqtts://host[:8883]`, `ws://host[:80]/path`,
 * `wss://host[:443]/path`, `unix:/path`, or one of several. Each gets one chance; once connected,
 * the client reconnects by itself.
 *
 * ```ts
 * await using client = await connect('mqtts://broker.example', { tls: { ca } });
 * await client.publish('greeting', 'hello', { qos: 1 });
 * ```
 * @throws MqttError when no server can be reached or all refuse, or the call ended early
 * @throws TypeError, RangeError for a URL or options that make no sense
 */
export async function connect(
  urls: ServerUrls,
  options: NodeClientOptions & CallOptions = {},
): Promise<Client> {
  return diagnose(await connectOver(urls, withTransport(urls, options)));
}

/**
 * As {@link connect}, and returns at once: it connects for as long as it takes, and what is
 * published and subscribed meanwhile waits for that.
 * @throws TypeError, RangeError for a URL or options that make no sense
 */
export function createClient(urls: ServerUrls, options: NodeClientOptions = {}): Client {
  return diagnose(createOver(urls, withTransport(urls, options)));
}

function withTransport<O extends NodeClientOptions>(urls: ServerUrls, options: O): O {
  return diagnosed(
    options.transport ? options : { ...options, transport: nodeTransport(urls, options) },
  );
}
