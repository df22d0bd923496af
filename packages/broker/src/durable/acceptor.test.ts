import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { HandEngine } from '../testing/hand-engine.ts';
import { publishOf, subscribe, testBroker } from '../testing/test-broker.ts';
import { jobsFilter, Workshop } from '../testing/workshop.ts';

test('a message that comes to a session by two ways has two packet identifiers', async () => {
  const engine = new HandEngine(true);
  const { broker, clock, connected } = testBroker({ engine });
  await broker.start();
  const durable = { clientId: 'c', properties: { sessionExpiryInterval: 60 } };
  const client = await connected(durable);
  await subscribe(client, 'a', { qos: 1 });
  await subscribe(client, '$share/g/a', { qos: 1 });
  const publisher = await connected();
  publisher.send(publishOf('a', 'one', { qos: 1 }));
  await publisher.expect(PacketType.puback);
  const first = await client.expect(PacketType.publish);
  const second = await client.expect(PacketType.publish);
  assert.deepEqual([first.packetId, second.packetId], [1, 2]);
  // Both are there again after a crash.
  const next = testBroker({ engine: engine.crash() }, clock);
  await next.broker.start();
  const back = await next.connected({ ...durable, cleanStart: false });
  await back.expect({ type: PacketType.publish, packetId: 1 });
  await back.expect({ type: PacketType.publish, packetId: 2 });
});

test('what the log has no room for takes no number', async () => {
  const engine = new HandEngine(true);
  const { broker, connected, settle } = testBroker({ engine });
  await broker.start();
  const client = await connected({ clientId: 'c', properties: { sessionExpiryInterval: 60 } });
  await subscribe(client, 'a', { qos: 1 });
  await subscribe(client, '$share/g/a', { qos: 1 });
  const publisher = await connected();
  // Full without having said so: the offer itself is refused.
  engine.isFull = true;
  publisher.send(publishOf('a', 'one', { qos: 1 }));
  await publisher.expect({ type: PacketType.puback, reasonCode: 0x97 });
  engine.setFull(false);
  await settle();
  publisher.send(publishOf('a', 'two', { qos: 1 }));
  await client.expect({ type: PacketType.publish, packetId: 1 });
  await client.expect({ type: PacketType.publish, packetId: 2 });
});

test('a QoS 2 message that waited for room in vain is taken when it is sent again', async () => {
  const engine = new HandEngine(true);
  const { broker, connected, settle } = testBroker({ engine });
  await broker.start();
  const client = await connected({ clientId: 'c', properties: { sessionExpiryInterval: 60 } });
  await subscribe(client, 'a');
  const old = { clientId: 'p', protocolVersion: 4, cleanStart: false } as const;
  const publisher = await connected(old);
  engine.setFull(true);
  publisher.send(publishOf('a', 'one', { qos: 2 }));
  await publisher.expectNothing();
  publisher.stream.destroy();
  await settle();
  const back = await connected(old);
  engine.setFull(false);
  await settle();
  back.send(publishOf('a', 'one', { qos: 2, dup: true }));
  await back.expect(PacketType.pubrec);
  await client.expect({ type: PacketType.publish, topic: 'a' });
});

test('storage latency is measured for a retained QoS 1 message without subscribers', async () => {
  const engine = new HandEngine(false);
  const { broker, clock, connected } = testBroker({ engine });
  await broker.start();
  const publisher = await connected();
  publisher.send(publishOf('a', 'one', { qos: 1, retain: true }));
  await publisher.expectNothing();
  await clock.advance(250);
  engine.sync();
  await publisher.expect(PacketType.puback);
  const { count, sum } = broker.latencies.storage;
  assert.deepEqual({ count, sum }, { count: 1, sum: 0.25 });
});

for (const autosaves of [false, true]) {
  test(`a retained QoS 0 message may ${autosaves ? '' : 'not '}stay in memory ${autosaves ? 'with' : 'without'} autosave`, async t => {
    const engine = new HandEngine(true);
    Object.assign(engine.accepts, { autosaves });
    const { broker, connected, settle } = testBroker({ engine });
    await broker.start();
    const publisher = await connected();
    const offer = t.mock.method(engine.accepts, 'offer');
    publisher.send(publishOf('a', 'one', { qos: 0, retain: true }));
    await settle();
    const [canWait, canBuffer] = offer.mock.calls[0].arguments.slice(4);
    assert.deepEqual([canWait, canBuffer], [true, autosaves]);
  });
}

for (const [receiver, home, filter, qos, waits] of [
  ['a session with QoS 1', 'a', 'jobs/#', 1, false],
  ['a session with QoS 2', 'a', 'jobs/#', 2, true],
  ['another home', 'b', 'jobs/#', 1, true],
  ["a group's queue", 'a', jobsFilter, 1, true],
] as const) {
  test(`with autosave, an entry for ${receiver} ${waits ? 'is synced at once' : 'may stay in memory'}`, async t => {
    const shop = await Workshop.open();
    const subscriber = await shop.connect('subscriber', home);
    await subscribe(subscriber, filter, { qos });
    subscriber.stream.destroy();
    await shop.world.clock.advance(100);
    const { accepts } = shop.world.engines.get('a')!;
    Object.assign(accepts, { autosaves: true });
    const offer = t.mock.method(accepts, 'offer');
    const publisher = await shop.world.connected(shop.world.keyOn('a', 'publisher'));
    publisher.send(publishOf('jobs/any', 'one', { qos }));
    await shop.world.clock.advance(100);
    const [canWait] = offer.mock.calls[0].arguments.slice(4);
    assert.equal(canWait, !waits);
  });
}

test('with autosave, a repeated QoS 2 PUBLISH is not answered before the first is durable', async () => {
  const engine = new HandEngine(true);
  Object.assign(engine.accepts, { autosaves: true });
  const { broker, connected } = testBroker({ engine, ack: 'memory' });
  await broker.start();
  const client = await connected({ clientId: 'c', properties: { sessionExpiryInterval: 60 } });
  await subscribe(client, 'a', { qos: 1 });
  const publisher = await connected();
  engine.isAutomatic = false;
  publisher.send(publishOf('a', 'one', { qos: 2 }));
  await publisher.expect(PacketType.pubrec);
  await client.expect(PacketType.publish);
  publisher.send(publishOf('a', 'one', { qos: 2, dup: true }));
  await publisher.expectNothing();
  engine.sync();
  await publisher.expect(PacketType.pubrec);
});

for (const qos of [1, 2] as const) {
  test(`with autosave, a message of QoS ${qos} for a reader ${qos === 2 ? 'is synced at once' : 'may stay in memory'}`, async t => {
    const engine = new HandEngine(true);
    Object.assign(engine.accepts, { autosaves: true });
    const { broker, connected, settle } = testBroker({
      engine,
      readers: { all: { filters: ['a'] } },
    });
    await broker.start();
    const offer = t.mock.method(engine.accepts, 'offer');
    (await connected()).send(publishOf('a', 'one', { qos }));
    await settle();
    const [canWait] = offer.mock.calls[0].arguments.slice(4);
    assert.equal(canWait, qos === 1);
  });
}
