/** Moves plain TCP connections between the threads of one process, and connects threads. */
import type { ByteStream } from '@godwit/transport';
import { loadSockets } from './load-sockets.ts';
import { NativeStream } from './native-stream.ts';
import { systemError } from './system-error.ts';

/** A socket that belongs to no thread. It stays open until it is attached and then closed. */
export interface DetachedSocket {
  readonly fd: number;
  readonly remoteAddress: string;
  readonly remotePort: number;
}

/**
 * Takes the socket out of a stream, which calls no handler afterwards. Call it before `open` or
 * inside `onData`: at other times this thread may have read bytes that it has not delivered yet.
 *
 * @returns null unless the stream is compiled plain TCP, open, and has no buffered bytes
 */
export function detachSocket(stream: ByteStream): DetachedSocket | null {
  if (!(stream instanceof NativeStream) || stream.kind !== 'tcp') return null;
  const fd = stream.detach();
  if (fd < 0) return null;
  loadSockets().native.disown(fd);
  return { fd, remoteAddress: stream.remoteAddress, remotePort: stream.remotePort };
}

/**
 * Makes a detached socket a stream of the calling thread.
 *
 * @param unread bytes to deliver first; they are copied
 * @throws Error with the code `EBADF` if the socket is closed, or already belongs to this thread
 */
export function attachSocket(
  { fd, remoteAddress, remotePort }: DetachedSocket,
  unread?: Uint8Array,
): ByteStream {
  const sockets = loadSockets();
  const code = sockets.attach(fd);
  if (code < 0) throw systemError(code, 'attach');
  const held = unread?.length ? new Uint8Array(unread) : null;
  return new NativeStream(sockets, fd, remoteAddress, remotePort, held);
}

/** Two connected Unix sockets for {@link attachSocket}. @throws Error with the system's `code` */
export function socketPair(): [number, number] {
  const pair = loadSockets().native.pair();
  if (typeof pair === 'number') throw systemError(pair, 'socketpair');
  return pair;
}
