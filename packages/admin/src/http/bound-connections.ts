/**
 * Limits the connections of an HTTP server. At the limit, a new connection evicts the one idle
 * longest, so idle connections cannot lock out other callers or health checks.
 */
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { isReservedFile, reservedFiles } from '@godwit/runtime/open-files';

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
    // Half of the file descriptors that clients leave free stay free for the storage.
    const fd = (socket as { _handle?: { fd: number } })._handle?.fd ?? -1;
    const isReserved = isReservedFile(fd, reservedFiles / 2);
    if (open <= connectionsMax && !isReserved) return;
    const [longest] = idle;
    // A burst of connections comes before any event of a close.
    idle.delete(longest);
    longest.destroy();
    // The caller's next attempt gets the descriptor that has just come free.
    if (isReserved) socket.destroy();
  });
  server.on('request', ({ socket }, response) => {
    idle.delete(socket);
    response.once('close', () => {
      if (!socket.destroyed) idle.add(socket);
    });
  });
  server.on('upgrade', ({ socket }) => void idle.delete(socket));
}
