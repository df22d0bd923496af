/** Puts one of Node's TCP, TLS or HTTP servers on a fixture. */
import { once } from 'node:events';
import type { AddressInfo, Server, Socket } from 'node:net';
import type { Fixture } from '@godwit/testkit/fixture';

/** Listens on 127.0.0.1. The fixture closes the server and cuts its connections. @returns the port */
export async function listenLocally(fixture: Fixture, server: Server): Promise<number> {
  const sockets = new Set<Socket>();
  server.on('connection', socket => {
    sockets.add(socket.once('close', () => sockets.delete(socket)));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  fixture.defer(async () => {
    const closed = new Promise(resolve => server.close(resolve));
    for (const socket of sockets) socket.destroy();
    await closed;
  });
  return (server.address() as AddressInfo).port;
}
