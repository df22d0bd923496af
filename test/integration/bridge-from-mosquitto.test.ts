/** A real Mosquitto connects to the broker as a bridge, with its default settings. */
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { mosquittoMissing, startMosquitto } from '@godwit/testkit/mosquitto';
import { socketBroker } from '../support/server.ts';
import { Site } from '../support/site.ts';

test('a bridge gets no echo and keeps RETAIN', { skip: mosquittoMissing }, async t => {
  const subscribed = Promise.withResolvers<void>();
  const arrived = Promise.withResolvers<void>();
  const site = new Site(t);
  const godwit = site.own(
    await socketBroker({
      hooks: {
        onSubscribe: () => subscribed.resolve(),
        onPublish(_, { topic }) {
          if (topic === 'site/up') arrived.resolve();
        },
      },
    }),
  );
  const mosquitto = site.own(
    await startMosquitto({
      settings: ['connection site', `address 127.0.0.1:${godwit.port}`, 'topic site/# both 1'],
    }),
  );
  await subscribed.promise;
  const client = await site.connectTo(`mqtt://127.0.0.1:${mosquitto.port}`);
  const seen: string[] = [];
  const last = Promise.withResolvers<void>();
  client.on('message', (topic, _, { retain }) => {
    seen.push(`${topic} ${retain}`);
    if (topic === 'site/down') last.resolve();
  });
  await client.subscribeAsync('site/#', { qos: 1, rap: true });
  await client.publishAsync('site/up', 'x', { qos: 1 });
  await arrived.promise;
  godwit.broker.publish('site/down', 'x', { qos: 1, retain: true });
  await last.promise;
  deepEqual(seen, ['site/up false', 'site/down true']);
  equal(godwit.broker.metrics.connectionsAccepted, 1);
});
