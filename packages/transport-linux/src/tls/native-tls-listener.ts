/** Accepts TLS connections over the compiled sockets. Entry `@godwit/transport-linux/tls`. */
import { availableParallelism } from 'node:os';
import { createSecureContext } from 'node:tls';
import type { ByteStream } from '@godwit/transport';
import {
  guardOnStream,
  type ListenTlsOptions,
  type TlsCredentials,
  type TlsListener,
  type TlsServerOptions,
} from '@godwit/transport/node';
import { handshakesMaxDefault, secureContextOptions } from '@godwit/transport/tls-server';
import { loadSockets, nativeMissing } from '../load-sockets.ts';
import { acceptSockets } from '../native-listener.ts';
import { Handshake, type HandshakeContext } from './handshake.ts';
import { HandshakeQueue } from './handshake-queue.ts';
import { loadTlsCodec } from './tls-codec.ts';

/** Options of {@link listenNativeTls}. */
export interface ListenNativeTlsOptions
  extends Omit<ListenTlsOptions, 'proxyProtocol' | 'ipv6Only'> {
  /**
   * Threads of Node's pool that may compute handshakes at once; 0 keeps them on the calling thread.
   * By default all listeners share one less than the number of cores, and at most half of the pool.
   */
  readonly handshakeThreads?: number | undefined;
}

let sharedQueue: HandshakeQueue | undefined;

/** Why {@link listenNativeTls} cannot work here, or null if it can. */
export function nativeTlsMissing(): string | null {
  try {
    loadTlsCodec();
    return nativeMissing();
  } catch (error) {
    return (error as Error).message;
  }
}

/**
 * Binds and listens, as `listenTls` does.
 *
 * @param onStream gets each connection once it is secured; calls `open` on it, at once or later
 * @throws Error of the system or of OpenSSL, or with the message of {@link nativeTlsMissing}
 */
export async function listenNativeTls(
  options: ListenNativeTlsOptions,
  onStream: (stream: ByteStream) => void,
): Promise<TlsListener> {
  const { tls, handshakesMax = handshakesMaxDefault, handshakeThreads } = options;
  const unfinished = new Set<Handshake>();
  const context: HandshakeContext = {
    sockets: loadSockets(),
    codec: loadTlsCodec(),
    queue: queueFor(handshakeThreads),
    options,
    unfinished,
    onStream: guardOnStream(onStream),
    credentials: compile(tls, tls),
  };
  const listener = await acceptSockets(options, (fd, address, port) => {
    new Handshake(context, fd, address, port).start();
    if (unfinished.size <= handshakesMax) return;
    const [oldest] = unfinished;
    oldest.refuse(new Error(`was the oldest of ${handshakesMax} that had not finished`));
  });
  return {
    ...listener,
    close() {
      for (const handshake of unfinished) handshake.close();
      return listener.close();
    },
    // New contexts have new ticket keys, so no earlier session is resumed.
    updateSecureContext(credentials) {
      context.credentials = compile(tls, credentials);
    },
  };
}

function queueFor(threads: number | undefined): HandshakeQueue {
  if (threads !== undefined) return new HandshakeQueue(loadTlsCodec(), threads);
  // The other half of the pool stays free for the disk and for password hashes.
  const halfPool = Number(process.env.UV_THREADPOOL_SIZE ?? 4) >> 1;
  sharedQueue ??= queueFor(Math.max(0, Math.min(availableParallelism() - 1, halfPool)));
  return sharedQueue;
}

function compile(tls: TlsServerOptions, credentials: TlsCredentials): object {
  const identities = secureContextOptions(tls, credentials).map((options, at) => ({
    // Node's TLS server has this default, but `createSecureContext` does not.
    context: createSecureContext({ honorCipherOrder: true, ...options }),
    ocspResponse: credentials.certificates[at].ocspResponse ?? new Uint8Array(0),
  }));
  if (identities.length === 0) throw new RangeError('no certificate; expected at least one');
  return loadTlsCodec().native.credentials(identities, Boolean(tls.requestClientCert));
}
