/** The two functions that create a client. */

import type { CallOptions } from './call-options.ts';
import type { Client } from './client.ts';
import {
  nodeOptionIn,
  requireWebSocket,
  webSocketTransport,
} from './network/web-socket-transport.ts';
import type { ClientOptions } from './options/options.ts';
import { newUrl } from './portable.ts';
import { SessionClient } from './session-client.ts';

/** One server, or several for failover, in the order in which they are tried. */
export type ServerUrls = string | URL | readonly (string | URL)[];

/**
 * Connects over WebSocket, or over the option `transport`. It tries each URL once; after the first
 * connection, the client reconnects by itself.
 *
 * ```ts
 * await using client = await connect('wss://broker.example/mqtt');
 * await client.publish('greeting', 'hello', { qos: 1 });
 * ```
 * The QoS 1 and 2 messages of a resumed session wait until the program has subscribed again.
 * @throws MqttError if every server is unreachable or refuses, or the call ends early
 * @throws TypeError, RangeError for an invalid URL or option
 */
export async function connect(
  urls: ServerUrls,
  options: ClientOptions & CallOptions = {},
): Promise<Client> {
  const client = createClient(urls, options);
  let stop!: () => void;
  try {
    await new Promise((resolve, reject) => {
      stop = client.on('down', error => {
        if (client.state === 'waiting') reject(error);
      });
      client.ready({ signal: options.signal, timeoutMs: options.timeoutMs }).then(resolve, reject);
    });
  } catch (error) {
    await client.close();
    throw error;
  } finally {
    stop();
  }
  return client;
}

/**
 * Returns a client at once, which keeps trying to connect. `publish` and `subscribe` wait for the
 * connection. A fatal error resolves `closed` and rejects pending calls; other errors only raise
 * the event 'down'.
 * @throws TypeError, RangeError for an invalid URL or option
 */
export function createClient(urls: ServerUrls, options: ClientOptions = {}): Client {
  const parsed = [urls].flat().map(url => newUrl(url));
  if (parsed.length === 0) throw new TypeError('no URL was given');
  if (!options.transport) {
    parsed.forEach(requireWebSocket);
    const name = nodeOptionIn(options);
    if (name) throw new TypeError(`the option ${name} needs '@godwit/client/node'`);
  }
  return new SessionClient(parsed, options.transport ?? webSocketTransport, options);
}
