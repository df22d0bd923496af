/** A WebSocket request from an HTTP server, and how to refuse it. */
import type { IncomingMessage, Server } from 'node:http';
import type { Duplex } from 'node:stream';
import { asksForWebSocket } from './web-socket-rules.ts';

/** The arguments of an HTTP server's `upgrade` event. */
export interface Upgrade {
  readonly request: IncomingMessage;
  readonly socket: Duplex;
  readonly head: Buffer;
}

/** Node keeps the option `shouldUpgradeCallback` in this property, which its types leave out. */
type UpgradingServer = Server & { shouldUpgradeCallback?(request: IncomingMessage): boolean };

/**
 * Makes a server answer requests that offer another protocol than WebSocket as ordinary requests
 * (RFC 9110, section 7.8). Node sends them to the `upgrade` listeners as soon as there is one.
 *
 * @param hasOtherListeners whether a listener may want other protocols, which it then still gets
 * @returns a function that undoes it
 */
export function upgradeOnlyToWebSockets(
  server: Server,
  hasOtherListeners: () => boolean = () => false,
): () => void {
  const upgrading: UpgradingServer = server;
  const original = upgrading.shouldUpgradeCallback;
  let isActive = true;
  const shouldUpgrade = (request: IncomingMessage): boolean =>
    (!isActive || asksForWebSocket(request) || hasOtherListeners()) &&
    (original?.call(server, request) ?? true);
  upgrading.shouldUpgradeCallback = shouldUpgrade;
  return () => {
    isActive = false;
    if (upgrading.shouldUpgradeCallback === shouldUpgrade)
      upgrading.shouldUpgradeCallback = original;
  };
}

/**
 * Answers a request for an upgrade with an error of HTTP, and closes.
 * @param header a further header line
 */
export function refuseUpgrade(socket: Duplex, status: number, header?: string): void {
  // An HTTP server has loaded this module already; an import would cost other programs 40 ms.
  const { STATUS_CODES } = process.getBuiltinModule('node:http');
  socket.on('error', () => socket.destroy());
  socket.once('finish', () => socket.destroy());
  const headers = `${header ? `${header}\r\n` : ''}Connection: close\r\nContent-Length: 0\r\n`;
  socket.end(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${headers}\r\n`);
}
