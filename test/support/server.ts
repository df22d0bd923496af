/** The brokers that clients are tried with, in the process of the test. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { Broker, type BrokerOptions } from '@godwit/broker';
import { listenTcp } from '@godwit/transport/node';
import { Aedes } from 'aedes';

/** Listens on 127.0.0.1; disposing of it ends it. */
export interface Server extends AsyncDisposable {
  readonly port: number;
}

export interface GodwitServer extends Server {
  readonly broker: Broker;
}

export async function startGodwit(options: BrokerOptions = {}): Promise<GodwitServer> {
  const broker = new Broker(options);
  const listener = await listenTcp({ host: '127.0.0.1', port: 0 }, stream => {
    broker.accept(stream);
  });
  return {
    broker,
    port: listener.port,
    [Symbol.asyncDispose]: async () => {
      await listener.close();
      await broker.close();
    },
  };
}

/** npm's aedes, in the process of the test: MQTT 3.1 and 3.1.1. */
export async function startAedes(): Promise<Server> {
  const aedes = await Aedes.createBroker();
  const sockets = new Set<Socket>();
  const server = createServer(socket => {
    sockets.add(socket);
    aedes.handle(socket);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    [Symbol.asyncDispose]: async () => {
      const closed = once(server, 'close');
      server.close();
      for (const socket of sockets) socket.destroy();
      await new Promise<void>(resolve => aedes.close(resolve));
      await closed;
    },
  };
}
