/** A WebSocket request from an HTTP server, and how to refuse it. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';

/** The arguments of an HTTP server's `upgrade` event. */
export interface Upgrade {
  readonly request: IncomingMessage;
  readonly socket: Duplex;
  readonly head: Buffer;
}

/** Answers a request for an upgrade with an error of HTTP, and closes. */
export function refuseUpgrade(socket: Duplex, status: number): void {
  // An HTTP server has loaded this module already; an import would cost other programs 40 ms.
  const { STATUS_CODES } = process.getBuiltinModule('node:http');
  socket.on('error', () => socket.destroy());
  socket.once('finish', () => socket.destroy());
  const headers = 'Connection: close\r\nContent-Length: 0\r\n';
  socket.end(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${headers}\r\n`);
}
