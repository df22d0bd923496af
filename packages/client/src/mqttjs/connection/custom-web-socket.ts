/** Turns the result of `createWebsocket` into a stream: a standard WebSocket, or one from `ws`. */
import type { ClientStream } from '../../network/transport.ts';
import { openWebSocket, streamOf } from '../../network/web-socket-transport.ts';

/** A standard WebSocket, perhaps with the extra methods of the package `ws`. */
type Socket = WebSocket & Partial<Record<'pause' | 'resume' | 'terminate', () => void>>;

export async function customWebSocket(created: object, signal: AbortSignal): Promise<ClientStream> {
  const socket = created as Socket;
  let cause: unknown;
  // `ws` ends the process if an error has no listener.
  socket.addEventListener('error', event => {
    cause = Reflect.get(event, 'error');
  });
  socket.binaryType = 'arraybuffer';
  const stream =
    socket.readyState === 1
      ? streamOf(socket)
      : await openWebSocket(socket, signal).catch(error => Promise.reject(cause ?? error));
  return {
    ...stream,
    // `ws` may read the bytes later, for example to compress them.
    write: (bytes, done) => stream.write(new Uint8Array(bytes), done),
    destroy: socket.terminate?.bind(socket) ?? stream.destroy,
    pause: socket.pause?.bind(socket),
    resume: socket.resume?.bind(socket),
  };
}
