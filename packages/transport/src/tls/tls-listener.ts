/** Accepts TLS connections as byte streams. */

import { bindPort, type Handle, type ListenPortOptions } from '../socket/bound-server.ts';
import { PendingHandshakes } from '../socket/pending-handshakes.ts';
import { readSocketHeader } from '../socket/proxy-reader.ts';
import { connectionSocket, tlsStream } from '../socket/socket-stream.ts';
import type { ByteStream, Listener } from '../stream/byte-stream.ts';
import { TlsAcceptor } from './tls-acceptor.ts';
import type { NodeTlsOptions, TlsCredentials, TlsServerOptions } from './tls-options.ts';

/** Options of {@link listenTls}. */
export interface ListenTlsOptions extends ListenPortOptions {
  readonly tls: TlsServerOptions | NodeTlsOptions;
}

/** A listener whose certificates can be exchanged. */
export interface TlsListener extends Listener {
  /**
   * Replaces certificates and `ca` for new handshakes. Open connections stay, and earlier TLS
   * sessions cannot be resumed.
   *
   * @throws Error if the credentials are unusable; the previous ones stay in use
   */
  updateSecureContext(credentials: TlsCredentials | NodeTlsOptions): void;
}

/** Implements `listenTls`, which is documented in listen-on-demand.ts. */
export async function listenTls(
  options: ListenTlsOptions,
  onStream: (stream: ByteStream) => void,
): Promise<TlsListener> {
  const handshakes = new PendingHandshakes(options);
  const acceptor = new TlsAcceptor(options.tls, 'mqtt', (socket, handshake) => {
    if (handshake.complete()) onStream(tlsStream(socket, handshake.peer));
    else socket.destroy();
  });
  const accept = (handle: Handle): void =>
    handshakes.begin(connectionSocket(handle), readSocketHeader, handshake =>
      acceptor.accept(handshake),
    );
  const listener = await bindPort(options, accept, handshakes);
  return { ...listener, updateSecureContext: credentials => acceptor.update(credentials) };
}
