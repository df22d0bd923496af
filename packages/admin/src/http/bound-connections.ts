/**
 * Limits the connections of an HTTP server. At the limit, a new connection evicts the one idle
 * longest, so idle connections cannot lock out other callers or health checks.
 */
import type { Server } from 'node:http';
import type { Socket } from 'node:net';

export function boundConnections(server: Server, connectionsMax: number): void {
  let open = 0;
  /** Sockets without a complete, unanswered request; longest idle first. */
  const idle = new Set<Socket>();
  server.on('connection', (socket: Socket) => {
    open += 1;
    idle.add(socket);
    socket.once('close', () => {
      open -= 1;
      idle.delete(socket);
    });
    if (open <= connectionsMax) return;
    const [longest] = idle;
    longest.destroy();
  });
  server.on('request', ({ socket }, response) => {
    idle.delete(socket);
    response.once('close', () => {
      if (!socket.destroyed) idle.add(socket);
    });
  });
  server.on('upgrade', ({ socket }) => void idle.delete(socket));
}
