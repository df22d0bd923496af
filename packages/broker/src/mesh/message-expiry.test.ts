/** Wherever a message waits, each kind of receiver gets only the rest of its expiry interval. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType, type PublishPacket } from '@godwit/protocol';
import { sleep } from '@godwit/runtime';
import type { RawClient } from '@godwit/testkit';
import type { BrokerOptions } from '../options/broker-options.ts';
import { setHomes } from '../shares/share-map.ts';
import { published } from '../testing/mesh-clients.ts';
import { type MeshWorld, meshWorld } from '../testing/mesh-world.ts';
import { arrivedAt, publishOf, subscribe } from '../testing/test-broker.ts';

const waitMs = 2500;

/** Publishes on home `a`, where the message has to wait for `waitMs`. */
type Wait = (world: MeshWorld, packet: PublishPacket) => Promise<void>;

const forHook: Wait = async (world, packet) => {
  (await world.connected(world.keyOn('a', 'slow'))).send(packet);
  await world.clock.advance(waitMs);
};

/** Calls `publish` in the pause of a move, which silent links prolong. */
async function inPause(world: MeshWorld, publish: () => void): Promise<void> {
  const mesh = world.brokers.get('a')!.mesh!;
  const isPaused = () => mesh.map.move?.isPaused === true;
  const stop = mesh.onChange(() => {
    if (!isPaused()) return;
    stop();
    world.silence();
  });
  await setHomes(world.store, ['a', 'b']);
  assert.ok(await world.clock.advanceUntil(isPaused, 60_000));
  publish();
  await world.clock.advance(waitMs);
  world.endSilence();
}

const waits: Record<string, Wait> = {
  'waits for authorizePublish': forHook,
  'a client publishes during a move': async (world, packet) => {
    const client = await world.connected(world.keyOn('a', 'p'));
    await inPause(world, () => client.send(packet));
  },
  'the program publishes during a move': (world, { topic, payload, qos, retain, properties }) =>
    inPause(world, () =>
      world.brokers.get('a')!.publish(topic, payload, { qos, retain, properties }),
    ),
};

/** Three homes that stamp `t/stamped`, mark `t/marked`, and authorize the clients `slow…` late. */
async function homes(options: BrokerOptions = {}): Promise<MeshWorld> {
  const world: MeshWorld = await meshWorld(['a', 'b', 'c'], {
    broker: {
      topics: { stamp: [{ filter: 't/stamped' }] },
      hooks: {
        authorizePublish: ({ clientId }) =>
          !clientId.startsWith('slow') || sleep(world.clock, waitMs).then(() => true),
      },
      ...options,
    },
  });
  for (const broker of world.brokers.values())
    broker.setSchemas([{ name: 's', filter: 't/marked', onMismatch: 'mark', check: () => 'bad' }]);
  return world;
}

async function intervalsAt(client: RawClient): Promise<(number | undefined)[]> {
  const packets = (await arrivedAt(client)).filter(packet => packet.type === PacketType.publish);
  return packets.map(({ properties }) => properties?.messageExpiryInterval);
}

/** A subscriber, a member of a group and a worker on each of the homes `a` and `b`. */
async function withReceivers() {
  const queues = ['a', 'b'].map(name => ({ name, filter: 't/#' }));
  const world = await homes({ queues, streamsHome: 'a' });
  const receivers = new Map<string, RawClient>();
  for (const home of ['a', 'b']) {
    for (const filter of ['t/#', `$share/${home}/t/#`, `$queue/${home}`]) {
      const client = await world.connected(world.keyOn(home, `r${receivers.size}-`));
      await subscribe(client, filter, { qos: 1 });
      receivers.set(`${filter} on ${home}`, client);
    }
  }
  return { world, receivers };
}

for (const [how, wait] of Object.entries(waits)) {
  test(`[MQTT-3.3.2-5] [MQTT-3.3.2-6] expiry runs for a message that ${how}`, async () => {
    const wrong: string[] = [];
    for (const [topic, qos, seconds, left] of [
      ['t/plain', 0, 60, '58'],
      ['t/plain', 1, 60, '58'],
      ['t/stamped', 0, 60, '58'],
      ['t/marked', 1, 60, '58'],
      ['t/plain', 1, 2, ''],
    ] as const) {
      const { world, receivers } = await withReceivers();
      const properties = { messageExpiryInterval: seconds };
      // A move holds QoS 0 back only if it is retained.
      await wait(world, publishOf(topic, 'x', { qos, retain: true, properties }));
      await world.clock.advance(400);
      for (const [name, client] of receivers) {
        const told = (await intervalsAt(client)).join();
        if (told !== left) wrong.push(`${topic}, QoS ${qos}, ${seconds} s, to ${name}: ${told}`);
      }
    }
    assert.deepEqual(wrong, []);
  });
}

const properties = { messageExpiryInterval: 60 };

test('parts of a second add up while QoS 0 waits for a hook and then for a link', async () => {
  for (const filter of ['t/#', '$share/g/t/#']) {
    const world = await homes();
    const subscriber = await world.connected(world.keyOn('b', 's'));
    await subscribe(subscriber, filter);
    world.clock.after(waitMs - 1, () => world.silence());
    await forHook(world, publishOf('t/plain', 'x', { properties }));
    await world.clock.advance(800);
    world.endSilence();
    assert.deepEqual(await intervalsAt(subscriber), [57], filter);
  }
});

test('expiry runs while an overloaded home postpones a message', async () => {
  let bytes = 0;
  const limits = { queueMessagesMax: 2, memoryBytesMax: 2 ** 30 };
  const world = await homes({ queueFullPolicy: 'reject', limits, memoryBytes: () => bytes });
  const id = world.keyOn('b', 's');
  await subscribe(await world.lasting(id), 't/#');
  const publisher = await world.connected(world.keyOn('a', 'p'));
  world.brokers.get('b')!.disconnect(id);
  world.isolate('b');
  const sentMs = world.clock.wallMs();
  for (let i = 0; i < 4; i += 1) await published(publisher, 't/plain', 'x', { properties });
  bytes = 2 ** 31;
  await world.clock.advance(5000);
  await world.heal();
  await world.clock.advance(5000);
  bytes = 0;
  await world.clock.advance(sentMs + 30_500 - world.clock.wallMs());
  assert.deepEqual(await intervalsAt(await world.lasting(id)), [30, 30, 30, 30]);
});
