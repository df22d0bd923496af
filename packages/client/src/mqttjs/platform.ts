/**
 * What a client shaped like that of MQTT.js needs of where it runs. This is a page's; Node's entry
 * puts its own in place.
 */
import type { Client } from '../client.ts';
import { createClient } from '../connect.ts';
import type { ClientOptions } from '../options.ts';
import type { ClientStream, Transport } from '../transport.ts';
import { requireWebSocket, webSocketTransport } from '../web-socket-transport.ts';
import type { MappedOptions } from './options.ts';
import type { MqttJsPayload } from './packets.ts';
import { PagePayload } from './page-payload.ts';

export interface Platform {
  createClient(urls: readonly URL[], options: ClientOptions): Client;
  /** The way to the servers. @throws TypeError where there is none */
  transport(urls: readonly URL[], options: MappedOptions): Transport;
  /** A connection that the program made, once it stands. @throws TypeError in a page */
  adopt(stream: object, signal: AbortSignal): Promise<ClientStream>;
  /** The same bytes, as 'message' has them. */
  payload(bytes: Uint8Array): MqttJsPayload;
}

export const platform: Platform = {
  createClient: (urls, options) => createClient(urls.map(ofPage), options),
  transport: urls => {
    urls.map(ofPage).forEach(requireWebSocket);
    return webSocketTransport;
  },
  adopt: async () => {
    throw new TypeError('a page has no streams of Node');
  },
  payload: bytes => new PagePayload(bytes),
};

/** As MQTT.js: a page has WebSocket only, whatever the URL says. */
function ofPage({ href }: URL): URL {
  return new URL(href.replace(/^mqtt/, 'ws'));
}
