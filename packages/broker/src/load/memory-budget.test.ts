import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodePacket, PacketType, ReasonCode } from '@godwit/protocol';
import { resolveLimits } from '../settings/limits.ts';
import { setHomes } from '../shares/share-map.ts';
import { durableWorld } from '../testing/durable-world.ts';
import { meshWorld } from '../testing/mesh-world.ts';
import {
  arrivedAt,
  publishOf,
  subscribe,
  type TestBroker,
  testBroker,
  textOf,
} from '../testing/test-broker.ts';

/** The smallest budget has a pool of 8 MiB, and allows packets of a third of that. */
const limits = { memoryBudgetBytes: 64 * 1024 ** 2 };
const picture = 'x'.repeat(100_000);

test('a budget that was given in megabytes by mistake is refused', () => {
  assert.throws(() => resolveLimits({ memoryBudgetBytes: 512 }), /expected 0 or at least/);
});

test('a packet that can never fit into memory ends the connection with 0x95', async () => {
  const client = await testBroker({ limits }).connected();
  client.send(publishOf('t', picture.repeat(28)));
  const [answer] = await arrivedAt(client);
  assert(answer.type === PacketType.disconnect);
  assert.equal(answer.reasonCode, ReasonCode.packetTooLarge);
});

test('a full retained store takes small messages, and large ones after a removal', async () => {
  const bench = testBroker({ limits });
  const client = await bench.connected();
  const retain = (topic: string, text: string): Promise<unknown> => {
    client.send({ ...publishOf(topic, text), retain: true });
    return arrivedAt(client);
  };
  const { metrics } = bench.broker;
  for (let n = 100; metrics.memoryRefusedRetained === 0 && n < 199; n += 1)
    await retain(`${n}`, picture);
  const full = metrics.retainedMessages;
  await retain('small', 'on');
  await retain('100', '');
  await retain('199', picture);
  assert.deepEqual([metrics.memoryRefusedRetained, metrics.retainedMessages], [1, full + 1]);
});

test('acknowledgements and the end of a session give all its memory back', async () => {
  // A stored queue keeps its messages on the disk.
  const bench = testBroker({ limits, engine: undefined });
  const { broker } = bench;
  const client = await bench.connected({ clientId: 'a', properties: { sessionExpiryInterval: 9 } });
  await subscribe(client, 't', { qos: 1 });
  for (let n = 0; n < 100; n += 1) broker.publish('t', picture, { qos: 1 });
  assert(broker.metrics.memoryRefusedQueues > 0);
  await arrivedAt(client);
  const full = broker.memory.holders.queues;
  client.send({ type: PacketType.puback, packetId: 1, reasonCode: 0 });
  await arrivedAt(client);
  assert(broker.memory.holders.queues < full - picture.length);
  assert.deepEqual(broker.inspector.miscounts(), []);
  await bench.connected({ clientId: 'a', cleanStart: true });
  const { queues, subscriptions, incoming } = broker.memory.holders;
  assert.deepEqual([queues, subscriptions, incoming], [0, 0, 0]);
});

test('a large message waits until a slow client has read, and a small one passes', async () => {
  const refused: string[] = [];
  const bench = testBroker({
    limits,
    hooks: { onMemoryFull: holders => void refused.push(...holders) },
  });
  const [slow, waiting, quick] = [
    await bench.connected(),
    await bench.connected(),
    await bench.connected(),
  ];
  for (const [n, client] of [slow, waiting, quick].entries())
    await subscribe(client, `${n}`, { qos: 1 });
  slow.stream.pause();
  for (const [n, pictures] of [25, 12, 1].entries())
    bench.broker.publish(`${n}`, picture.repeat(pictures), { qos: 1 });
  await bench.clock.advance(2000);
  assert.deepEqual(
    [(await arrivedAt(waiting)).length, (await arrivedAt(quick)).length, refused],
    [0, 1, ['outgoing']],
  );
  slow.stream.resume();
  await bench.clock.advance(100);
  assert.equal((await arrivedAt(waiting)).length, 1);
});

/** Retains pictures until the budget refuses one. */
async function fill(bench: TestBroker): Promise<void> {
  const client = await bench.connected();
  for (let n = 0; bench.broker.metrics.memoryRefusedRetained === 0; n += 1) {
    client.send(publishOf(`pictures/${n}`, picture, { retain: true }));
    await bench.settle();
  }
}

test('a budget of 2 GiB announces no Maximum Packet Size', async () => {
  const { properties } = await testBroker({ limits: { memoryBudgetBytes: 2 ** 31 } })
    .client()
    .connect();
  assert.equal(properties?.maximumPacketSize, undefined);
});

test('a packet that does not fit now is refused from its header, also for its properties', async () => {
  const bench = testBroker({ limits });
  await fill(bench);
  const userProperties = new Array(40).fill(['name', 'x'.repeat(50_000)]);
  for (const packet of [
    publishOf('t', picture.repeat(20)),
    publishOf('t', '', { properties: { userProperties } }),
  ]) {
    const client = await bench.connected();
    client.send(encodePacket(packet, 5)!.subarray(0, 10));
    await client.expect({ type: PacketType.disconnect, reasonCode: ReasonCode.quotaExceeded });
  }
});

for (const protocolVersion of [4, 5] as const) {
  for (const qos of [0, 1, 2] as const) {
    test(`a payload above its limit is not buffered: version ${protocolVersion}, QoS ${qos}`, async () => {
      const bench = testBroker({ limits: { payloadBytesMax: picture.length } });
      const [reader, client] = [
        await bench.connected(),
        await bench.connected({ protocolVersion }),
      ];
      const topic = 't'.repeat(200);
      await subscribe(reader, topic, { qos: 0 });
      const properties = protocolVersion === 5 ? { contentType: 'image/png' } : undefined;
      const [large, fitting] = [`${picture}x`, picture].map(
        (text, n) =>
          encodePacket(
            publishOf(topic, text, { qos, packetId: qos && n + 1, properties }),
            protocolVersion,
          )!,
      );
      const bytes = Buffer.concat([large, fitting]);
      for (let at = 0, step = 1; at < bytes.length; at += step) {
        const { incoming } = bench.broker.memory.holders;
        if (at < large.length) assert(incoming < 1000 && (at < 250 || incoming >= topic.length));
        step = at < 250 ? 1 : 30_000;
        client.send(bytes.subarray(at, at + step));
        await bench.settle();
      }
      const codes = (await arrivedAt(client)).map(one => 'reasonCode' in one && one.reasonCode);
      assert.deepEqual(
        codes,
        qos === 0 ? [] : [protocolVersion === 5 ? ReasonCode.quotaExceeded : 0, 0],
      );
      const texts = (await arrivedAt(reader)).map(
        one => one.type === PacketType.publish && textOf(one),
      );
      assert.deepEqual([texts, bench.broker.metrics.payloadsInvalid], [[picture], 1]);
    });
  }
}

test('the route cache shrinks before any holder is refused, and grows again', async () => {
  const { broker, clock } = testBroker({
    limits: { memoryBudgetBytes: 2 ** 27 },
    engine: undefined,
  });
  const cachedAfterUse = (): number => {
    for (let n = 0; n < 1000; n += 1) broker.publish(`${n >> 1}`.padEnd(10_000, 'x'), '');
    return broker.metrics.routeCacheBytes;
  };
  const retain = (text: string): Promise<unknown> => {
    for (let n = 0; n < 150; n += 1) broker.publish(`p/${n}`, text, { retain: true });
    return clock.advance(2000);
  };
  const before = cachedAfterUse();
  await retain(picture);
  assert(broker.metrics.routeCacheBytes < 0.7 * before);
  assert.equal(broker.metrics.memoryRefusedRetained, 0);
  await retain('');
  assert(cachedAfterUse() > 0.9 * before);
});

test('the brokers of one group share a pool until one of them closes', async () => {
  const options = { limits, memoryGroup: {}, engine: undefined };
  const [first, second] = [testBroker(options), testBroker(options)];
  await fill(first);
  await fill(second);
  assert.equal(second.broker.metrics.retainedMessages, 0);
  await Promise.all([first.broker.close(), first.clock.advance(10_000)]);
  second.broker.publish('t', picture, { retain: true });
  assert.equal(second.broker.metrics.retainedMessages, 1);
});

test('the pool grows by a third of each large payload, until that is released', async () => {
  const bench = testBroker({ limits, engine: undefined });
  const { broker } = bench;
  const { poolBytes } = broker.memory;
  const growthAfter = (topic: string, size: number): number => {
    broker.publish(topic, 'x'.repeat(size), { qos: 1, retain: topic === 'retained' });
    return broker.memory.poolBytes - poolBytes;
  };
  assert.deepEqual(
    [90_000, 30_000, 3000, 60_000, 0].map(size => growthAfter('retained', size)),
    [30_000, 10_000, 0, 20_000, 0],
  );
  for (const clientId of ['a', 'b']) {
    const client = await bench.connected({ clientId, properties: { sessionExpiryInterval: 9 } });
    await subscribe(client, 'queued', { qos: 1 });
  }
  assert.deepEqual([growthAfter('queued', 3000), growthAfter('queued', 90_000)], [0, 30_000]);
  for (const clientId of ['a', 'b']) await bench.connected({ clientId, cleanStart: true });
  assert.equal(broker.memory.poolBytes, poolBytes);
});

test('a large packet comes in as soon as the previous one has been sent', async () => {
  const bench = testBroker({ limits, engine: undefined });
  const [camera, screen] = [await bench.connected(), await bench.connected()];
  const film = picture.repeat(27);
  await subscribe(screen, 't', { qos: 0 });
  screen.stream.pause();
  bench.broker.publish('t', film);
  await bench.clock.advance(2000);
  screen.stream.resume();
  assert.equal((await arrivedAt(screen)).length, 1);
  camera.send(encodePacket(publishOf('t', film), 5)!.subarray(0, 10));
  await camera.expectNothing();
});

test('reserved memory makes the pool smaller', () => {
  const { broker } = testBroker({ limits: { memoryBudgetBytes: 2 ** 30 } });
  const { poolBytes } = broker.memory;
  broker.reserveMemory(2000);
  assert.equal(broker.memory.poolBytes, poolBytes - 1000);
  assert.throws(() => broker.reserveMemory(Number.NaN), /expected 0 or more/);
});

test('a broker that is busy for its memory lets in only clients with a backlog', async () => {
  let bytes = 0;
  const bench = testBroker({ limits: { memoryBytesMax: 1000 }, memoryBytes: () => bytes });
  const lasting = { clientId: 'a', cleanStart: false, properties: { sessionExpiryInterval: 99 } };
  await subscribe(await bench.connected(lasting), 't');
  bench.broker.publish('t', 'waiting', { qos: 1 });
  bytes = 900;
  await bench.clock.advance(5000);
  assert.equal((await bench.client().connect()).reasonCode, ReasonCode.serverBusy);
  await (await bench.connected(lasting)).expect({ type: PacketType.publish, topic: 't' });
});

test('a stalled disk pauses the publisher of stored messages, and nobody else', async () => {
  const world = await durableWorld({ limits });
  await world.lasting({}, 'stored');
  const [camera, other] = [await world.connected(), await world.connected()];
  for (let packetId = 1; packetId <= 60; packetId += 1) {
    camera.send(publishOf('stored', picture, { qos: 1, packetId }));
    await world.settle();
  }
  assert(world.broker.memory.holders.unwritten < 45 * picture.length);
  for (const packetId of [1, 2]) {
    other.send(publishOf('plain', 'on', { qos: 1, packetId }));
    await other.expect({ type: PacketType.puback, packetId });
  }
  await world.sync();
  await world.sync();
  assert.equal((await arrivedAt(camera)).length, 60);
  assert.equal(world.broker.memory.holders.unwritten, 0);
});

test('a stored queue without memory keeps its oldest message, even under drop-oldest', async () => {
  const world = await durableWorld({ limits, queueFullPolicy: 'drop-oldest' }, true);
  (await world.lasting({}, 't')).send({ type: PacketType.disconnect, reasonCode: 0 });
  await fill(world);
  for (let n = 0; n < 20_000; n += 1) {
    world.broker.publish('t', `${n}`, { qos: 1 });
    if (n % 1000 === 0) await world.settle();
  }
  assert(world.broker.metrics.memoryRefusedStoredQueues > 0);
  const first = await (await world.lasting()).next();
  assert.equal(first?.type === PacketType.publish && textOf(first), '0');
});

test('a search for retained messages counts until the other home has answered', async () => {
  const world = await meshWorld(['a', 'b']);
  const client = await world.connected(world.keyOn('a', 'app'));
  const counted = () => world.brokers.get('a')!.memory.holders.subscriptions;
  world.crash('b');
  await world.clock.advance(60_000);
  await subscribe(client, '#');
  const whileOpen = counted();
  await world.heal();
  await world.clock.advance(5000);
  assert(counted() > 0 && whileOpen - counted() >= 1000, `${whileOpen}, then ${counted()}`);
});

test('a search for retained messages ends when a home without shares is removed', async () => {
  const world = await meshWorld(['a', 'b']);
  const before = world.map;
  await setHomes(world.store, ['a', 'b', 'never-started']);
  await world.clock.advance(60_000);
  await subscribe(await world.connected(world.keyOn('a', 'app')), '#');
  const counted = () => world.brokers.get('a')!.memory.holders.subscriptions;
  const whileOpen = counted();
  await world.store.replace({ ...before, version: world.map.version + 1 });
  await world.clock.advance(20_000);
  assert.deepEqual([world.map.homes, whileOpen - counted()], [['a', 'b'], 1200]);
});

test('stored users count only against a budget that nobody has set, and no other holder keeps them out', () => {
  const { broker: withBudget } = testBroker({ limits });
  withBudget.userMemory.set(limits.memoryBudgetBytes);
  assert.equal(withBudget.memory.holders.users, 0);
  assert.equal(withBudget.userMemory.roomBytes(), Number.POSITIVE_INFINITY);
  const { broker } = testBroker();
  const room = (broker.memory.poolBytes * 4) / 5;
  broker.publish('picture', picture, { retain: true });
  broker.userMemory.set(1000);
  assert.equal(broker.memory.holders.users, 1000);
  assert.equal(broker.userMemory.roomBytes(), room - 1000);
});
