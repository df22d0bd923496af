/** Accepts TCP connections as streams over the sockets of this package. */

import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { type Clock, callGuarded, systemClock, type Timer, warnOnce } from '@godwit/runtime';
import type { ByteStream, Listener } from '@godwit/transport';
import { guardOnStream, listenOnEveryAddress, refuseInReserve } from '@godwit/transport/internal';
import type { ListenPortOptions } from '@godwit/transport/node';
import { loadSockets } from './load-sockets.ts';
import { NativeStream } from './native-stream.ts';
import { type AcceptOwner, type Sockets, Watch } from './sockets.ts';
import { systemError } from './system-error.ts';

/** Delay before the next attempt after `accept` has failed. */
const retryMs = 100;

/** Options of {@link listenNative}. */
export interface ListenNativeOptions
  extends Omit<ListenPortOptions, 'proxyProtocol' | 'handshakeTimeoutMs' | 'handshakesMax'> {}

/**
 * Binds and listens, like `listenTcp`. If `accept` fails, usually for lack of file descriptors, new
 * clients keep waiting, and `onAcceptError` is called once until it works again.
 *
 * @param onStream gets each connection; calls `open` on it, at once or later
 * @throws Error with the system's `code` (`EADDRINUSE`, `EACCES`, …), or without where nothing is
 *   compiled for this system
 */
export function listenNative(
  options: ListenNativeOptions,
  onStream: (stream: ByteStream) => void,
): Promise<Listener> {
  const serve = guardOnStream(onStream);
  return acceptSockets(options, (fd, address, port) =>
    serve(new NativeStream(loadSockets(), fd, address, port)),
  );
}

type OnSocket = AcceptOwner['accepted'];

/** Binds and listens. `onSocket` takes over the file descriptor of each connection. */
export function acceptSockets(options: ListenNativeOptions, onSocket: OnSocket): Promise<Listener> {
  return listenOnEveryAddress(options, (host, port) =>
    listenOnAddress({ ...options, host, port }, onSocket),
  );
}

async function listenOnAddress(
  { host, port, fd, reusePort = false, backlog = 1024, ...options }: ListenNativeOptions,
  onSocket: OnSocket,
): Promise<Listener> {
  const sockets = loadSockets();
  // Node binds, because it handles host names, IPv4 and IPv6, and their errors.
  const server = createServer();
  server.listen({ ...(fd === undefined ? { host, port, reusePort } : { fd }), backlog });
  await once(server, 'listening');
  // Still the same turn: Node has not looked for connections yet.
  const { address, port: boundPort } = server.address() as AddressInfo;
  const { fd: bound } = (server as unknown as { _handle: { fd: number } })._handle;
  const adopted = sockets.native.adopt(bound);
  server.close();
  if (adopted < 0) throw systemError(adopted, 'listen');
  const admit: OnSocket = (fd, remoteAddress, remotePort) => {
    const close = (): string => {
      sockets.native.close(fd);
      return remoteAddress;
    };
    if (!refuseInReserve(fd, options, close)) onSocket(fd, remoteAddress, remotePort);
  };
  const acceptor = new Acceptor(sockets, adopted, admit, options);
  return {
    address: address.includes(':') ? `[${address}]:${boundPort}` : `${address}:${boundPort}`,
    port: boundPort,
    close: async () => acceptor.close(),
  };
}

class Acceptor implements AcceptOwner {
  readonly #sockets: Sockets;
  readonly #fd: number;
  readonly #onSocket: OnSocket;
  readonly #onAcceptError: ((error: Error) => void) | undefined;
  readonly #clock: Clock;
  #retry: Timer | null;
  /** The last `accept` failed, and the error has been reported. */
  #isStuck: boolean;
  #isOpen: boolean;

  constructor(
    sockets: Sockets,
    fd: number,
    onSocket: OnSocket,
    { onAcceptError, clock = systemClock }: Pick<ListenNativeOptions, 'onAcceptError' | 'clock'>,
  ) {
    this.#sockets = sockets;
    this.#fd = fd;
    this.#onSocket = onSocket;
    this.#onAcceptError = onAcceptError;
    this.#clock = clock;
    this.#retry = null;
    this.#isStuck = false;
    this.#isOpen = true;
    sockets.listen(fd, this);
  }

  accepted(fd: number, address: string, port: number): void {
    this.#isStuck = false;
    this.#onSocket(fd, address, port);
  }

  refused(code: number): void {
    this.#retry = this.#clock.after(retryMs, () => {
      const result = this.#sockets.native.watch(this.#fd, Watch.accept, Watch.nothing);
      if (result < 0) this.refused(result);
    });
    if (this.#isStuck) return;
    this.#isStuck = true;
    callGuarded(
      () => this.#onAcceptError?.(systemError(code, 'accept')),
      error => warnOnce(this, 'onAcceptError', error),
    );
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#retry?.cancel();
    this.#sockets.closeListener(this.#fd);
  }
}
