/** A real NATS server with JetStream. */

import { freePort } from '@godwit/testkit/free-port';
import { DiscardPolicy, type JetStreamManager, jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { startOwned } from '../start-owned.ts';
import type { Certificate } from './certificate.ts';
import { ServerProcess } from './server-process.ts';
import {
  type BarredPlace,
  keyCount,
  password,
  type RemoteUnderTest,
  range,
} from './test-remote.ts';

export type Nats = Awaited<ReturnType<typeof startNats>>;

/** Too small for the doubtful payload. */
const smallStream = { max_bytes: 50_000, max_msg_size: -1, discard: DiscardPolicy.New };

export const natsUnderTest: RemoteUnderTest = {
  name: 'nats',
  keepsPositions: false,
  server: true,
  source: true,
  barredPlaces: true,
  refused: { payload: 'x'.repeat(20_000) },
  doubtful: { payload: 'x'.repeat(60_000), reason: /maximum bytes exceeded/ },
  unanswered: { lacks: 'a stream answers its messages in order' },
  start: startNats,
};

export function startNats(certificate?: Certificate) {
  return startOwned(async fixture => {
    const port = await freePort();
    const manage = async <T>(use: (manager: JetStreamManager) => Promise<T>): Promise<T> => {
      const tls = certificate && { ca: certificate.cert, host: '127.0.0.1' };
      const client = await connect({
        servers: `127.0.0.1:${port}`,
        user: 'godwit',
        pass: password,
        reconnect: false,
        tls,
      });
      try {
        return await use(await jetstreamManager(client, { timeout: 30_000 }));
      } finally {
        await client.close();
      }
    };
    const args = serverArgs(fixture.folder, port, certificate);
    const server = await new ServerProcess(fixture, ['nats-server', ...args], () =>
      manage(async () => {}),
    ).start();
    const addStream = (name: string, subject = name) =>
      manage(({ streams }) =>
        streams.add({
          name,
          subjects: [subject],
          max_msg_size: 10_000,
          ...(['doubtful', 'stuck'].includes(name) && smallStream),
        }),
      );
    const messages = (stream: string) =>
      manage(async manager => {
        const count = (await manager.streams.info(stream)).state.messages;
        const found: { subject: string; text: string }[] = [];
        if (count === 0) return found;
        const consumer = await manager.jetstream().consumers.get(stream);
        for await (const message of await consumer.fetch({ max_messages: count })) {
          found.push({ subject: message.subject, text: message.string() });
        }
        return found;
      });
    const publish = (subject: string, payloads: string[]) =>
      manage(manager =>
        Promise.all(payloads.map(text => manager.jetstream().publish(subject, text))),
      );
    return {
      url: `nats://127.0.0.1:${port}`,
      username: 'godwit',
      password,
      server,
      manage,
      addStream,
      messages,
      publish,
      async target(place: string) {
        await addStream(place);
        return { place, stored: async () => (await messages(place)).map(({ text }) => text) };
      },
      barredPlaces: () => barredPlaces(manage, messages),
      async source(place: string) {
        await addStream(place);
        return { place, send: (payloads: string[]) => publish(place, payloads) };
      },
    };
  });
}

function serverArgs(folder: string, port: number, certificate: Certificate | undefined): string[] {
  const plain = `-a 127.0.0.1 -p ${port} --user godwit --pass ${password} -js -sd`.split(' ');
  const tls = certificate && [
    '--tls',
    '--tlscert',
    certificate.certFile,
    '--tlskey',
    certificate.keyFile,
  ];
  return [...plain, folder, ...(tls ?? [])];
}

/** No stream stores the subject of `site/7`. */
async function barredPlaces(
  manage: (use: (manager: JetStreamManager) => Promise<unknown>) => Promise<unknown>,
  messages: (stream: string) => Promise<{ text: string }[]>,
): Promise<BarredPlace[]> {
  const subjects = range(0, keyCount - 1).flatMap(n => (n === 7 ? [] : `barred.site.${n}`));
  await manage(({ streams }) => streams.add({ name: 'barred', subjects }));
  const stored = async () => (await messages('barred')).map(({ text }) => text);
  return [{ place: 'barred.{topic}', reason: /stream/, stored }];
}
