/**
 * Reads the PROXY header of a connection, however it is split, and leaves the rest for the next
 * reader. The caller sets the deadline.
 */
import type { Socket } from 'node:net';
import { type ProxyHeader, readProxyHeader } from './proxy-header.ts';
import { readFirst, readFront } from './socket-stream.ts';

/** How it ends, once. */
interface HeaderHandlers {
  /** @param rest that came behind the header with it; empty where the socket has it again */
  readonly onHeader: (header: ProxyHeader, rest: Uint8Array) => void;
  readonly onError: (error: Error) => void;
}

/** Off the front of a socket that `plainSocket` has made. */
export function readPlainHeader(socket: Socket, { onHeader, onError }: HeaderHandlers): void {
  let bytes = Buffer.alloc(0);
  readFirst(socket, chunk => {
    bytes = Buffer.concat([bytes, chunk]);
    const header = headerIn(bytes, onError);
    if (header === undefined) return;
    socket.pause();
    onHeader(header, bytes.subarray(header.length));
  });
}

/** Off the front of a socket that `connectionSocket` has made. */
export function readSocketHeader(socket: Socket, { onHeader, onError }: HeaderHandlers): void {
  let header: ProxyHeader | undefined;
  readFront(
    socket,
    bytes => {
      header = headerIn(bytes, onError);
      return header?.length;
    },
    () => onHeader(header!, Buffer.alloc(0)),
  );
}

function headerIn(bytes: Buffer, onError: (error: Error) => void): ProxyHeader | undefined {
  try {
    return readProxyHeader(bytes);
  } catch (error) {
    onError(error as Error);
    return undefined;
  }
}
