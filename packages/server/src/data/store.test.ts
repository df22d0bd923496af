import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { Broker } from '@godwit/broker';
import { PacketType } from '@godwit/protocol';
import { systemClock } from '@godwit/runtime';
import { openEngine } from '@godwit/storage-local';
import { RawClient } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { memoryPair } from '@godwit/transport';
import { inspectStore } from './store.ts';

const none = { session: 0, subscription: 0, message: 0, retained: 0, will: 0, ban: 0, user: 0 };

for (const [kind, options] of Object.entries({
  stream: { streams: [{ name: 'a', filter: 't' }] },
  workQueue: { queues: [{ name: 'a', filter: 't' }] },
  flow: { readers: { a: { filters: ['t'] } } },
})) {
  test(`inspectStore counts a ${kind} as such, and gives the figures of its messages`, async t => {
    const fixture = new Fixture(t);
    const engine = await openEngine(fixture.folder, { segmentBytes: 4096 });
    const broker = fixture.own(new Broker({ ...options, engine }));
    await broker.start();
    broker.publish('t', 'x', { qos: 1 });
    await broker.close();
    const { counts, queues } = await inspectStore(fixture.folder, 10);
    deepEqual(counts, { ...none, [kind]: 1 });
    deepEqual(
      queues.map(({ clientId, ...figures }) => [clientId.split('/')[1], figures]),
      [['a', { waiting: 1, inFlight: 0, payloadBytes: 1 }]],
    );
  });
}

test("inspectStore lists a client's queue first, although a stream is longer", async t => {
  const fixture = new Fixture(t);
  const engine = await openEngine(fixture.folder, { segmentBytes: 4096 });
  const broker = fixture.own(new Broker({ streams: [{ name: 'a', filter: 't/#' }], engine }));
  await broker.start();
  const [near, far] = memoryPair(systemClock.defer);
  broker.accept(far);
  const client = new RawClient(near, { clock: systemClock });
  await client.connect({ clientId: 'device', properties: { sessionExpiryInterval: 3600 } });
  const subscriptions = [
    { filter: 't/1', qos: 1, noLocal: false, retainAsPublished: false, retainHandling: 0 } as const,
  ];
  client.send({ type: PacketType.subscribe, packetId: 1, subscriptions });
  await client.expect({ type: PacketType.suback });
  for (const topic of ['t/1', 't/2']) broker.publish(topic, 'x', { qos: 1 });
  await broker.close();
  const { queues } = await inspectStore(fixture.folder, 1);
  deepEqual(
    queues.map(({ clientId, waiting, inFlight }) => [clientId.split('/')[0], waiting + inFlight]),
    [
      ['device', 1],
      ['$stream', 2],
    ],
  );
});
