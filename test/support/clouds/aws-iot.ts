/** Starts the stand-in for AWS IoT Core on 127.0.0.1. */
import { systemClock } from '@godwit/runtime';
import { type AwsIotOptions, awsIotBrokerOptions, awsIotHabits } from '@godwit/testkit/aws-iot';
import { withHabits } from '@godwit/testkit/habits';
import type { ByteStream } from '@godwit/transport';
import { listenTcp, listenTls } from '@godwit/transport/node';
import type { GodwitServer } from '../server.ts';
import { socketBroker } from '../server.ts';
import { startOwned } from '../start-owned.ts';

/** @param tls without it, the stand-in takes plain TCP */
export function startAwsIot(
  options?: AwsIotOptions,
  tls?: Parameters<typeof listenTls>[0]['tls'],
): Promise<GodwitServer> {
  return startOwned(async fixture => {
    const { broker } = fixture.own(await socketBroker(awsIotBrokerOptions));
    const accept = (stream: ByteStream): void =>
      broker.accept(withHabits(stream, systemClock, awsIotHabits(options)));
    const place = { host: '127.0.0.1', port: 0 };
    const { port } = fixture.own(
      await (tls ? listenTls({ ...place, tls }, accept) : listenTcp(place, accept)),
    );
    return { broker, port };
  });
}
