/** The brokers that clients are tried with, in the process of the test. */
import { createServer } from 'node:net';
import type { Broker } from '@godwit/broker';
import { Aedes } from 'aedes';
import { listenLocally } from './listen-locally.ts';
import { startOwned } from './start-owned.ts';

export { socketBroker } from '../../packages/broker/src/testing/socket-broker.ts';

/** Listens on 127.0.0.1; disposing of it ends it. */
export interface Server extends AsyncDisposable {
  readonly port: number;
}

export interface GodwitServer extends Server {
  readonly broker: Broker;
}

/** npm's aedes, in the process of the test: MQTT 3.1 and 3.1.1. */
export function startAedes(): Promise<Server> {
  return startOwned(async fixture => {
    const aedes = await Aedes.createBroker();
    fixture.defer(() => new Promise<void>(resolve => aedes.close(resolve)));
    const server = createServer(socket => aedes.handle(socket));
    return { port: await listenLocally(fixture, server) };
  });
}
