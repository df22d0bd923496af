/** A small TCP balancer on loopback for `godwit cluster try`: round robin over ports that accept. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { ListenError } from '@godwit/server';

const host = '127.0.0.1';

export interface Balancer {
  readonly port: number;
  close(): void;
}

/** @throws ListenError */
export async function openBalancer(port: number, targets: readonly number[]): Promise<Balancer> {
  const clients = new Set<Socket>();
  let turn = 0;
  const server = createServer({ noDelay: true, allowHalfOpen: true }, client => {
    clients.add(client);
    client.on('error', () => {}).on('close', () => clients.delete(client));
    turn = (turn + 1) % targets.length;
    pass(client, [...targets.slice(turn), ...targets.slice(0, turn)]);
  });
  await once(server.listen(port, host), 'listening').catch(cause => {
    throw new ListenError({ host, port }, cause);
  });
  return {
    port: (server.address() as AddressInfo).port,
    close() {
      server.close();
      for (const client of clients) client.destroy();
    },
  };
}

function pass(client: Socket, [port, ...others]: readonly number[]): void {
  if (port === undefined || client.destroyed) {
    client.destroy();
    return;
  }
  let isConnected = false;
  const target = connect({ host, port, noDelay: true, allowHalfOpen: true }, () => {
    isConnected = true;
    client.pipe(target).pipe(client);
  });
  target.on('error', () => (isConnected ? client.destroy() : pass(client, others)));
  client.on('close', () => target.destroy());
}
