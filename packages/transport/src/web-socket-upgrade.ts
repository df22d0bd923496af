/**
 * Takes over connections on which an HTTP server was asked for a WebSocket that carries MQTT. Which
 * path that is, and which pages may, is the caller's.
 */

import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { WebSocketServer } from 'ws';
import type { ByteStream } from './byte-stream.ts';
import { httpRequestOf } from './http-request.ts';
import { refuseUpgrade, type Upgrade } from './upgrade.ts';
import { webSocketOptions } from './web-socket-options.ts';
import { WebSocketStream } from './web-socket-stream.ts';

/** The subprotocol of the standard, and the one that older clients offer. */
const subprotocols: readonly string[] = ['mqtt', 'mqttv3.1'];
const messageBytesDefault = 1024 * 1024;

/** One stateless upgrader for all servers that hand over connections. */
let shared: WebSocketServer | undefined;

/** @param messageBytesMax upper bound on a message; 1 MiB by default */
export function mqttUpgrader(messageBytesMax: number = messageBytesDefault): WebSocketServer {
  return new WebSocketServer({
    ...webSocketOptions(messageBytesMax),
    noServer: true,
    clientTracking: false,
    // [MQTT-6.0.0-4]
    handleProtocols: offered => subprotocols.find(name => offered.has(name)) ?? false,
  });
}

/** Why a request is for no WebSocket of MQTT; undefined where it is. [MQTT-6.0.0-3] */
export function protocolFault({ headers }: IncomingMessage): string | undefined {
  const offered = headers['sec-websocket-protocol'] ?? '';
  const names = offered.split(',').map(name => name.trim());
  if (names.some(name => subprotocols.includes(name))) return undefined;
  return `offered no subprotocol of ${subprotocols.join(', ')}`;
}

/** Implements `acceptWebSocket`, which is documented in listen-on-demand.ts. */
export function acceptWebSocket(
  { request, socket, head }: Upgrade,
  onStream: (stream: ByteStream) => void,
): void {
  const fault = protocolFault(request);
  if (fault !== undefined) {
    refuseUpgrade(socket, 400);
    return;
  }
  shared ??= mqttUpgrader();
  shared.handleUpgrade(request, socket, head, webSocket => {
    onStream(new WebSocketStream(webSocket, socket as Socket, undefined, httpRequestOf(request)));
  });
}
