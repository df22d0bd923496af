/** Lets an HTTP server that has no port serve connections that were accepted elsewhere. */
import type { Server } from 'node:http';
import { Duplex } from 'node:stream';
import type { ByteStream } from '@godwit/transport';

export class StreamServer {
  readonly #server: Server;

  constructor(server: Server) {
    this.#server = server;
    // Node begins to track connections, and to enforce request timeouts, at this event.
    server.emit('listening');
  }

  /** @param localPort the port at which the connection arrived */
  accept(stream: ByteStream, localPort: number): void {
    const socket = new Duplex({
      read: () => stream.resume(),
      write: (chunk, _encoding, done) => stream.write(chunk, () => done()),
      final(done) {
        stream.end(true);
        done();
      },
      destroy(error, done) {
        stream.destroy();
        done(error);
      },
    });
    const { remoteAddress, remotePort } = stream;
    this.#server.emit(
      'connection',
      Object.assign(socket, { remoteAddress, remotePort, localPort }),
    );
    stream.open({
      onData(chunk) {
        if (!socket.push(Buffer.from(chunk))) stream.pause();
      },
      onEnd: () => void socket.push(null),
      onDrain() {},
      onClose: () => void socket.destroy(),
    });
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }
}
