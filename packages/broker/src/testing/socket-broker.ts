/** An embedded broker on a real port, with raw clients. Disposing of it ends them all. */
import type { ConnectPacket } from '@godwit/protocol';
import { onRealTime, RawClient } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { connectUrl } from '@godwit/transport/node';
import { createBroker, type EmbeddedBroker } from '../embedded-broker.ts';
import type { BrokerOptions } from '../options/broker-options.ts';

export interface SocketBroker extends AsyncDisposable {
  readonly broker: EmbeddedBroker;
  /** The TCP port on 127.0.0.1. */
  readonly port: number;
  /** A client that has its CONNACK. @param at the URL of another listener */
  readonly connected: (connect?: Partial<ConnectPacket>, at?: string) => Promise<RawClient>;
}

/** Starts a broker without its overload guard, which would turn clients away on a busy machine. */
export async function socketBroker(options: BrokerOptions = {}, port = 0): Promise<SocketBroker> {
  const fixture = new Fixture();
  const limits = { loopDelayMaxMs: 0, ...options.limits };
  const broker = fixture.own(await createBroker({ ...options, limits }));
  let url = '';
  await fixture.setUp(async () => {
    ({ url } = await broker.listen(`mqtt://127.0.0.1:${port}`));
  });
  return {
    broker,
    port: Number(new URL(url).port),
    [Symbol.asyncDispose]: () => fixture.close(),
    async connected(connect, at = url) {
      const client = new RawClient(await connectUrl(new URL(at)), onRealTime);
      fixture.defer(() => client.stream.destroy());
      await client.connect(connect);
      return client;
    },
  };
}
