/** Accepts TCP connections as byte streams. */

import type { ByteStream, Listener } from '../stream/byte-stream.ts';
import { guardOnStream } from '../stream/guard-on-stream.ts';
import { bindPort, type ListenPortOptions } from './bound-server.ts';
import { PendingHandshakes } from './pending-handshakes.ts';
import { readPlainHeader } from './proxy-reader.ts';
import { plainSocket, tcpStream } from './socket-stream.ts';

/**
 * Binds and listens.
 *
 * @param onStream gets each connection; calls `open` on it, at once or later
 * @throws Error with the system's `code` (`EADDRINUSE`, `EACCES`, …)
 */
export async function listenTcp(
  options: ListenPortOptions,
  onStream: (stream: ByteStream) => void,
): Promise<Listener> {
  const serve = guardOnStream(onStream);
  if (options.proxyProtocol === undefined) {
    return await bindPort(options, handle => serve(tcpStream(plainSocket({ handle }))));
  }
  const handshakes = new PendingHandshakes(options);
  return await bindPort(
    options,
    handle => {
      handshakes.begin(plainSocket({ handle }), readPlainHeader, (handshake, early) => {
        if (handshake.complete()) serve(tcpStream(handshake.socket, handshake.peer, early));
      });
    },
    handshakes,
  );
}
