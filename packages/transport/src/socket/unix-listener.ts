/** Accepts connections over a Unix socket as byte streams. Looks after the socket's file. */

import { chmod, lstat, unlink } from 'node:fs/promises';
import type { ByteStream, Listener } from '../stream/byte-stream.ts';
import { guardOnStream } from '../stream/guard-on-stream.ts';
import { type AcceptOptions, bindPath, type Handle } from './bound-server.ts';
import { PendingHandshakes } from './pending-handshakes.ts';
import { readPlainHeader } from './proxy-reader.ts';
import { plainSocket, unixStream } from './socket-stream.ts';
import { connectUnix } from './unix-connect.ts';

/** Options of {@link listenUnix}. */
export interface ListenUnixOptions extends AcceptOptions {
  /** Where the socket's file is made; the system allows some 100 bytes. */
  readonly path: string;
  /**
   * Permissions of the file, such as 0o660. Connecting needs write permission. The default follows
   * the umask.
   */
  readonly mode?: number;
}

/**
 * Binds and listens. A socket that a program has left behind, and that nobody listens on, is
 * removed first; `close` removes the file again.
 *
 * @param onStream gets each connection; calls `open` on it, at once or later
 * @throws Error with the system's `code`: `EADDRINUSE` when somebody listens there, or when the
 *   file is no socket
 */
export async function listenUnix(
  { path, mode, ...options }: ListenUnixOptions,
  onStream: (stream: ByteStream) => void,
): Promise<Listener> {
  await removeStale(path);
  const serve = guardOnStream(onStream);
  const own = { remoteAddress: `unix:${path}`, remotePort: 0 };
  const handshakes =
    options.proxyProtocol === undefined ? undefined : new PendingHandshakes(options);
  const accept = (handle: Handle): void => {
    const socket = plainSocket({ handle });
    if (handshakes === undefined) serve(unixStream(socket, own));
    else {
      handshakes.begin(socket, readPlainHeader, (handshake, early) => {
        const peer = handshake.peer.remoteAddress === '' ? own : handshake.peer;
        if (handshake.complete()) serve(unixStream(socket, peer, early));
      });
    }
  };
  const listener = await bindPath(path, options, accept, handshakes);
  if (mode === undefined) return listener;
  try {
    await chmod(path, mode);
  } catch (error) {
    await listener.close();
    throw error;
  }
  return listener;
}

/** Removes a socket file that has no listener. Otherwise binding reports the address as in use. */
async function removeStale(path: string): Promise<void> {
  const file = await lstat(path).catch(() => undefined);
  if (!file?.isSocket()) return;
  try {
    (await connectUnix({ path })).destroy();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ECONNREFUSED') await unlink(path);
  }
}
