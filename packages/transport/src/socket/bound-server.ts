/**
 * Binds an address and accepts connections as bare handles, from which each transport makes its own
 * kind of socket: those that `net.Server` makes cannot be given a shared read buffer.
 */

import { strict as assert } from 'node:assert';
import { closeSync, openSync } from 'node:fs';
import { type AddressInfo, createServer, type ListenOptions, type Server } from 'node:net';
import { devNull } from 'node:os';
import { callGuarded, warnOnce } from '@godwit/runtime';
import type { Listener } from '../stream/byte-stream.ts';
import { plainAddress } from '../stream/plain-address.ts';
import { listenOnEveryAddress } from './every-address.ts';
import { type ReserveOptions, refuseInReserve } from './file-reserve.ts';
import type { ArrivalOptions, PendingHandshakes } from './pending-handshakes.ts';

/** Options that every kind of listener has. */
export interface AcceptOptions extends ArrivalOptions, ReserveOptions {
  /** Connections that may wait to be accepted; 1,024 by default, cut to the system's bound. */
  readonly backlog?: number;
}

/** Options of listeners on TCP ports. */
export interface ListenPortOptions extends AcceptOptions {
  /** Address to bind, or a name for all its addresses. By default every IPv6 and IPv4 address. */
  readonly host?: string;
  /** 0 to 65,535; 0 lets the system choose. */
  readonly port: number;
  /** A listening socket inherited from the parent process, used instead of host and port. */
  readonly fd?: number | undefined;
  /** Lets several processes or threads bind the same port, each getting a share. */
  readonly reusePort?: boolean;
  /** With host `::`, leaves IPv4 out. Default: false. */
  readonly ipv6Only?: boolean | undefined;
}

/** A connection as the system reports it; goes into the constructor of a `net.Socket`. */
export type Handle = object;

/**
 * Binds a port and listens.
 * @param handshakes of its connections, which end with it
 * @throws Error with the system's `code` (`EADDRINUSE`, `EACCES`, …); `EINVAL` for an `fd` that is
 *   no socket of TCP
 */
export async function bindPort(
  options: ListenPortOptions,
  onHandle: (handle: Handle) => void,
  handshakes?: PendingHandshakes,
): Promise<Listener> {
  const listener = await listenOnEveryAddress(options, (host, port) =>
    bindAddress({ ...options, host, port }, onHandle),
  );
  return {
    ...listener,
    close() {
      handshakes?.close();
      return listener.close();
    },
  };
}

async function bindAddress(
  { host, port, fd, reusePort = false, ipv6Only, ...options }: ListenPortOptions,
  onHandle: (handle: Handle) => void,
): Promise<Listener> {
  const where = fd === undefined ? { host, port, reusePort, ipv6Only } : { fd };
  const server = await bound(where, options, onHandle);
  const { address, port: boundPort } = server.address() as AddressInfo;
  return {
    address: address.includes(':') ? `[${address}]:${boundPort}` : `${address}:${boundPort}`,
    port: boundPort,
    close: () => closed(server),
  };
}

/**
 * Binds a Unix socket, whose file must not exist, and listens.
 * @throws Error with the system's `code`
 */
export async function bindPath(
  path: string,
  options: AcceptOptions,
  onHandle: (handle: Handle) => void,
  handshakes?: PendingHandshakes,
): Promise<Listener> {
  const server = await bound({ path }, options, onHandle);
  return { address: path, port: 0, close: () => closed(server, handshakes) };
}

async function bound(
  where: ListenOptions,
  options: AcceptOptions,
  onHandle: (handle: Handle) => void,
): Promise<Server> {
  const { backlog = 1024, onAcceptError } = options;
  requireNode();
  const server = createServer();
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen({ ...where, backlog }, () => {
      server.off('error', reject);
      resolve();
    });
  });
  server.on('error', error =>
    callGuarded(
      () => onAcceptError?.(error),
      thrown => warnOnce(server, 'onAcceptError', thrown),
    ),
  );
  takeHandles(server, handle => {
    const accepted = handle as AcceptedHandle;
    if (refuseInReserve(accepted.fd, options, () => closeHandle(accepted))) return;
    if (onAcceptError !== undefined) checkDescriptors(error => server.emit('error', error));
    onHandle(handle);
  });
  return server;
}

/** @throws Error on Bun and Deno, whose servers would bind the address but hand over no connection */
function requireNode(): void {
  const runtime = ['Bun', 'Deno'].find(name => name.toLowerCase() in process.versions);
  if (runtime === undefined) return;
  const remedy = 'use net.createServer(broker.handle), or broker.attach(httpServer) for WebSockets';
  throw Object.assign(new Error(`listening needs Node; on ${runtime}, ${remedy}`), {
    code: 'ENOTSUP',
  });
}

/**
 * Reports that the last file descriptor has been taken. From then on libuv closes new connections
 * without reporting an error.
 */
function checkDescriptors(report: (error: Error) => void): void {
  try {
    closeSync(openSync(devNull, 'r'));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'EMFILE' && code !== 'ENFILE') return;
    const message = `accept ${code}: no file descriptors are left, so new connections are closed`;
    report(Object.assign(new Error(message), { code }));
  }
}

function closed(server: Server, handshakes?: PendingHandshakes): Promise<void> {
  handshakes?.close();
  return new Promise(resolve => void server.close(() => resolve()));
}

/** The part of an accepted handle that is needed to refuse it; not in node's documentation. */
interface AcceptedHandle {
  readonly fd: number;
  getpeername?(into: { address?: string }): number;
  close(): void;
}

/** @returns the address of the connection's client; empty on a Unix socket */
function closeHandle(handle: AcceptedHandle): string {
  const peer = { address: '' };
  handle.getpeername?.(peer);
  handle.close();
  return plainAddress(peer.address);
}

/** The part of a server's handle that reports connections; not in node's documentation. */
interface ListeningHandle {
  onconnection: (error: number, handle: Handle | undefined) => void;
}

/**
 * Takes each handle before the server wraps it in a socket. Our own read buffer saves 15 % of the
 * CPU time of a single message. Node then neither counts connections nor enforces `maxConnections`;
 * the owner has to.
 */
function takeHandles(server: Server, onHandle: (handle: Handle) => void): void {
  const listening = (server as unknown as { _handle: ListeningHandle })._handle;
  const reportToServer = listening.onconnection;
  assert.equal(typeof reportToServer, 'function', 'this version of node accepts differently');
  listening.onconnection = function (error, handle) {
    if (error !== 0 || handle === undefined) reportToServer.call(this, error, handle);
    else onHandle(handle);
  };
}
