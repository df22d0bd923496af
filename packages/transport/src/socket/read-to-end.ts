/**
 * Keeps a socket readable after a failed write. Node destroys the socket at once, which discards
 * everything the peer sent before it closed: its last messages and its DISCONNECT.
 */
import type { Socket } from 'node:net';

type Written = (error?: NodeJS.ErrnoException | null) => void;

const failed = new WeakSet<Socket>();

/**
 * Makes `socket` discard writes once the peer has reset the connection. The socket is destroyed
 * with the write's error when its last byte has been read.
 */
export function readToEnd(socket: Socket): void {
  socket._write = write;
  socket._writev = writeMany;
}

/** Whether a write has failed on a socket that was given to {@link readToEnd}. */
export function hasFailedWrite(socket: Socket): boolean {
  return failed.has(socket);
}

function write(this: Socket, chunk: unknown, encoding: BufferEncoding, done: Written): void {
  if (failed.has(this)) done();
  else Object.getPrototypeOf(this)._write.call(this, chunk, encoding, holdReset(this, done));
}

function writeMany(this: Socket, chunks: unknown[], done: Written): void {
  if (failed.has(this)) done();
  else Object.getPrototypeOf(this)._writev.call(this, chunks, holdReset(this, done));
}

function holdReset(socket: Socket, done: Written): Written {
  return error => {
    const isReset = error?.code === 'EPIPE' || error?.code === 'ECONNRESET';
    if (!isReset || socket.readableEnded) done(error);
    else {
      failed.add(socket);
      socket.once('end', () => socket.destroy(error));
      done();
    }
  };
}
