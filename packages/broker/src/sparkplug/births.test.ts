/** The statements about servers in chapter 10 of Sparkplug 3.0, and the copies of births at limits. */
import { deepEqual, equal, throws } from 'node:assert/strict';
import { describe, test } from 'node:test';
import { type ConnectPacket, PacketType, ReasonCode } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import { Broker } from '../broker.ts';
import { homeOf } from '../shares/share-map.ts';
import { durableWorld } from '../testing/durable-world.ts';
import { numbers, published, textsAt } from '../testing/mesh-clients.ts';
import { type MeshWorld, meshWorld } from '../testing/mesh-world.ts';
import { arrivedAt, publishOf, subscribe, testBroker, textOf } from '../testing/test-broker.ts';

const aware = { sparkplug: { aware: true } };
const [nbirth, dbirth] = ['spBv1.0/G1/NBIRTH/E1', 'spBv1.0/G1/DBIRTH/E1/D1'];
const ndeath = 'spBv1.0/G1/NDEATH/E1';
const copyOf = (topic: string): string => `$sparkplug/certificates/${topic}`;

/** The messages that have arrived, each as `TOPIC PAYLOAD qosN`, and `retained` if it is. */
async function linesAt(client: RawClient): Promise<string[]> {
  const packets = (await arrivedAt(client)).filter(packet => packet.type === PacketType.publish);
  return packets.map(
    one => `${one.topic} ${textOf(one)} qos${one.qos}${one.retain ? ' retained' : ''}`,
  );
}

function certificateAt({ inspector }: Broker, topic: string): string | undefined {
  const found = inspector.retainedMessage(copyOf(topic));
  return found && Buffer.from(found.payload).toString();
}

for (const homes of [['a'], ['a', 'b', 'c']]) {
  /** The edge node's home is not the one that keeps the certificate of its NBIRTH, if there is a choice. */
  async function plant(connect: Partial<ConnectPacket> = {}) {
    const world = await meshWorld(homes, { broker: aware });
    const others = homes.filter(home => home !== homeOf(world.map, copyOf(nbirth)));
    const edge = await world.connected(world.keyOn(others[0] ?? 'a', 'edge'), connect);
    let hosts = 0;
    const host = async (filter: string): Promise<RawClient> => {
      await world.clock.settle();
      const client = await world.connected(world.keyOn(others[1] ?? 'a', `host${hosts++}-`));
      await subscribe(client, filter, { qos: 1 });
      return client;
    };
    return { world, edge, host };
  }

  async function killAll(world: MeshWorld): Promise<void> {
    await world.clock.settle();
    for (const home of homes) world.crash(home);
    await world.heal();
  }

  describe(`Sparkplug on ${homes.length} homes`, () => {
    for (const qos of [0, 1] as const) {
      test(`[tck-id-conformance-mqtt-qos${qos}] [tck-id-conformance-mqtt-aware-basic]`, async () => {
        const { edge, host } = await plant();
        const watcher = await host('spBv1.0/#');
        const topics = [nbirth, dbirth, 'spBv1.0/G1/NDATA/E1'];
        for (const [at, topic] of topics.entries()) {
          edge.send(publishOf(topic, 'x', { qos, packetId: qos * (at + 1) }));
        }
        deepEqual(
          await linesAt(watcher),
          topics.map(topic => `${topic} x qos${qos}`),
        );
        equal((await arrivedAt(edge)).length, 3 * qos);
      });
    }

    test('[tck-id-conformance-mqtt-will-messages] a retained will with QoS 1', async () => {
      const will = publishOf('spBv1.0/STATE/scada', 'offline', { qos: 1, retain: true });
      const { edge, host } = await plant({ will });
      const watcher = await host('spBv1.0/#');
      edge.send({ type: PacketType.disconnect, reasonCode: ReasonCode.disconnectWithWillMessage });
      deepEqual(await linesAt(watcher), ['spBv1.0/STATE/scada offline qos1']);
      deepEqual(await linesAt(await host('#')), ['spBv1.0/STATE/scada offline qos1 retained']);
    });

    test('[tck-id-conformance-mqtt-retained] a message is kept, replaced and removed', async () => {
      const { edge, host } = await plant();
      for (const text of ['offline', 'online', '']) {
        await published(edge, 'spBv1.0/STATE/scada', text, { retain: true });
        deepEqual(await textsAt(await host('spBv1.0/STATE/+')), text === '' ? [] : [text]);
      }
    });

    test('[tck-id-conformance-mqtt-aware-store] the latest births outlast a kill', async () => {
      const { world, edge, host } = await plant();
      for (const text of numbers(5)) edge.send(publishOf(nbirth, `node${text}`));
      for (const text of numbers(5)) edge.send(publishOf(dbirth, `device${text}`));
      await killAll(world);
      deepEqual((await textsAt(await host('$sparkplug/#'))).sort(), ['device4', 'node4']);
      deepEqual(await textsAt(await host('#')), []);
    });

    for (const [kind, topic] of Object.entries({ nbirth, dbirth })) {
      test(`[tck-id-conformance-mqtt-aware-${kind}-mqtt-topic] with the same bytes`, async () => {
        const { edge, host } = await plant();
        const watcher = await host('$sparkplug/#');
        const payload = Uint8Array.from({ length: 256 }, (_, at) => at);
        edge.send(publishOf(topic, '', { payload }));
        await watcher.expect({ type: PacketType.publish, topic: copyOf(topic), payload, qos: 1 });
      });

      test(`[tck-id-conformance-mqtt-aware-${kind}-mqtt-retain] also after a kill`, async () => {
        const { world, edge, host } = await plant();
        edge.send(publishOf(topic, 'birth'));
        const expected = [`${copyOf(topic)} birth qos1 retained`];
        deepEqual(await linesAt(await host(copyOf(topic))), expected);
        await killAll(world);
        deepEqual(await linesAt(await host(copyOf(topic))), expected);
      });
    }

    test('[tck-id-conformance-mqtt-aware-ndeath-timestamp] a death passes unchanged', async () => {
      // A Sparkplug payload with only the timestamp 5.
      const payload = Uint8Array.of(0x08, 0x05);
      const { edge, host } = await plant({ will: publishOf(ndeath, '', { qos: 1, payload }) });
      edge.send(publishOf(nbirth, 'birth'));
      const watcher = await host(ndeath);
      edge.send({ type: PacketType.disconnect, reasonCode: ReasonCode.disconnectWithWillMessage });
      await watcher.expect({ type: PacketType.publish, topic: ndeath, payload });
      deepEqual(await textsAt(await host('$sparkplug/#')), ['birth']);
    });
  });
}

test('only births with a payload are copied, and only by an aware broker', async () => {
  const { broker, connected, settle } = testBroker(aware);
  const edge = await connected();
  const others = ['spBv1.0/G1/NDATA/E1', 'spBv1.0/G1/NBIRTH/E1/D1', 'spBv1.0/G1/DBIRTH/E1'];
  for (const topic of [...others, 'spBv1.0//NBIRTH/E1', `site/${nbirth}`, nbirth]) {
    edge.send(publishOf(topic, 'x'));
  }
  edge.send(publishOf(nbirth, ''));
  await settle();
  deepEqual([broker.metrics.retainedMessages, certificateAt(broker, nbirth)], [1, 'x']);
  const plain = testBroker({ sparkplug: { aware: false } });
  const client = await plain.connected();
  await published(client, nbirth, 'x');
  equal(plain.broker.metrics.retainedMessages, 0);
  equal(await published(client, copyOf(nbirth), 'x'), ReasonCode.noMatchingSubscribers);
  throws(() => new Broker({ ...aware, features: { retain: false } }), /needs features.retain/);
});

test('a client cannot forge a certificate: by topic, by will or by a refused birth', async () => {
  const hooks = {
    authorizePublish: (_: unknown, { topic }: { topic: string }) => topic !== nbirth,
  };
  const { broker, connected, client } = testBroker({ ...aware, hooks });
  const edge = await connected();
  equal(await published(edge, copyOf(nbirth), 'x', { retain: true }), ReasonCode.notAuthorized);
  equal(await published(edge, nbirth, 'x'), ReasonCode.notAuthorized);
  const { reasonCode } = await client().connect({ will: publishOf(copyOf(nbirth), 'x') });
  deepEqual([reasonCode, broker.metrics.retainedMessages], [ReasonCode.notAuthorized, 0]);
});

test('at a limit the birth is delivered, and its older copy is removed', async () => {
  const limits = { retainedBytesMax: 1000, topicBytesMax: 46 };
  const { broker, connected } = testBroker({ ...aware, limits });
  const [edge, host] = [await connected(), await connected({ clientId: 'host' })];
  await subscribe(host, 'spBv1.0/#');
  equal(await published(edge, nbirth, 'small'), 0);
  equal(certificateAt(broker, nbirth), 'small');
  equal(await published(edge, nbirth, 'x'.repeat(1000)), 0);
  equal(await published(edge, dbirth, 'its copy has too long a topic'), 0);
  equal((await textsAt(host)).length, 3);
  deepEqual([broker.metrics.retainedMessages, broker.metrics.certificatesSkipped], [0, 2]);
});

test('the acknowledgement of a birth waits until its copy is durable', async () => {
  const world = await durableWorld(aware);
  const edge = await world.connected();
  edge.send(publishOf(nbirth, 'birth', { qos: 1 }));
  deepEqual(await arrivedAt(edge), []);
  await world.sync();
  await edge.expect({ type: PacketType.puback });
  equal(certificateAt((await world.crash()).broker, nbirth), 'birth');
});

test('with a full disk the latest copy waits; without memory the older one is removed', async () => {
  const world = await durableWorld({ ...aware, limits: { totalQueueMessagesMax: 1 } }, true);
  const edge = await world.connected();
  await published(edge, dbirth, 'old');
  world.engine.setFull(true);
  for (const text of numbers(3)) edge.send(publishOf(nbirth, text));
  edge.send(publishOf(dbirth, 'new'));
  await world.clock.advance(1000);
  world.engine.setFull(false);
  await world.clock.advance(1000);
  const { queuedMessages, certificatesSkipped } = world.broker.metrics;
  deepEqual([queuedMessages, certificatesSkipped], [0, 1]);
  const { broker } = await world.crash();
  deepEqual([certificateAt(broker, nbirth), certificateAt(broker, dbirth)], ['2', undefined]);
});

test('births in the pause of a move reach the new home of their certificates', async () => {
  const world = await meshWorld(['a', 'b'], { broker: aware, mesh: { sharesPerMove: 512 } });
  const a = world.brokers.get('a')!;
  const topics = numbers(8).map(node => nbirth + node);
  const stop = a.mesh!.onChange(() => {
    if (!a.mesh!.map.move?.isPaused) return;
    stop();
    for (const text of ['old', 'new']) for (const topic of topics) a.publish(topic, text);
  });
  await world.resize(['a']);
  deepEqual(
    topics.map(topic => certificateAt(a, topic)),
    topics.map(() => 'new'),
  );
});
