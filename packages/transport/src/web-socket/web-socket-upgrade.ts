/**
 * Takes over connections on which an HTTP server was asked for a WebSocket that carries MQTT. Which
 * path that is, and which pages may, is the caller's.
 */

import type { Socket } from 'node:net';
import { type WebSocket, WebSocketServer } from 'ws';
import type { ByteStream } from '../stream/byte-stream.ts';
import { httpRequestOf } from './http-request.ts';
import { refuseUpgrade, type Upgrade } from './upgrade.ts';
import { webSocketOptions } from './web-socket-options.ts';
import { chooseSubprotocol, strangerMessageBytes } from './web-socket-rules.ts';
import { WebSocketStream } from './web-socket-stream.ts';

/** One stateless upgrader for all servers that hand over connections. */
let shared: WebSocketServer | undefined;

/** @param messageBytesMax upper bound on a message; 1 MiB by default */
export function mqttUpgrader(messageBytesMax: number = strangerMessageBytes): WebSocketServer {
  return new WebSocketServer({
    ...webSocketOptions(messageBytesMax),
    noServer: true,
    clientTracking: false,
    handleProtocols: (_, { headers }) => chooseSubprotocol(headers) ?? false,
  });
}

/** Completes the handshake of a request that offers a subprotocol of MQTT. */
export function upgradeToMqtt(
  upgrader: WebSocketServer,
  { request, socket, head }: Upgrade,
  onOpen: (webSocket: WebSocket) => void,
): void {
  // `ws` would refuse a list with repeats or with tokens in base64, which some clients send.
  const headers = {
    ...request.headers,
    'sec-websocket-protocol': chooseSubprotocol(request.headers),
  };
  upgrader.handleUpgrade(
    Object.create(request, { headers: { value: headers } }),
    socket,
    head,
    onOpen,
  );
}

/** Implements `acceptWebSocket`, which is documented in listen-on-demand.ts. */
export function acceptWebSocket(
  { request, socket, head }: Upgrade,
  onStream: (stream: ByteStream) => void,
): void {
  if (chooseSubprotocol(request.headers) === undefined) {
    refuseUpgrade(socket, 400);
    return;
  }
  shared ??= mqttUpgrader();
  upgradeToMqtt(shared, { request, socket, head }, webSocket => {
    onStream(new WebSocketStream(webSocket, socket as Socket, undefined, httpRequestOf(request)));
  });
}
