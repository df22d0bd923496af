/** On a full disk, retained QoS 0 messages are delivered, and their newest values are stored later. */
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import { type DurableWorld, durableWorld } from '../testing/durable-world.ts';
import { textsAt } from '../testing/mesh-clients.ts';
import { MeshWorld } from '../testing/mesh-world.ts';
import { publishOf, subscribe } from '../testing/test-broker.ts';

const retain = (client: RawClient, topic: string, text: string): void =>
  client.send(publishOf(topic, text, { retain: true }));

async function valuesOf(client: RawClient): Promise<string[]> {
  await subscribe(client, '#');
  return (await textsAt(client)).sort();
}

/** Makes room, lets the values be stored, and kills the broker. @returns the next run's values */
async function valuesAfterCrash(world: DurableWorld): Promise<string[]> {
  world.engine.setFull(false);
  await world.clock.advance(1000);
  return await valuesOf(await (await world.crash()).connected());
}

const senders = {
  'MQTT 5.0': async (world: DurableWorld) => retain.bind(null, await world.connected()),
  'MQTT 3.1.1': async (world: DurableWorld) =>
    retain.bind(null, await world.connected({ clientId: 'old', protocolVersion: 4 })),
  'a bridge': async (world: DurableWorld) => (topic: string, text: string) =>
    void world.broker.publishDurably(
      [{ topic, payload: Buffer.from(text), qos: 0, retain: true }],
      false,
    ),
  'the program': async (world: DurableWorld) => (topic: string, text: string) =>
    void world.broker.publish(topic, text, { retain: true }),
};

for (const [name, senderOf] of Object.entries(senders)) {
  test(`the values of ${name} are delivered at once, and the newest are stored`, async () => {
    const world = await durableWorld({}, true);
    const hub = await world.lasting();
    await subscribe(hub, '#', { qos: 1 });
    const send = await senderOf(world);
    for (const topic of ['kept', 'changed', 'removed']) send(topic, `old ${topic}`);
    await textsAt(hub);
    world.engine.setFull(true);
    for (const [topic, text] of Object.entries({ changed: '1', removed: '', added: '2' }))
      send(topic, text);
    send('changed', '3');
    deepEqual(await textsAt(hub), ['1', '', '2', '3']);
    deepEqual(await valuesOf(await world.connected({ clientId: 'late' })), ['2', '3', 'old kept']);
    equal(world.broker.metrics.messagesDroppedStorageFull, 0);
    deepEqual(await valuesAfterCrash(world), ['2', '3', 'old kept']);
  });
}

for (const last of ['will', 'value']) {
  test(`of a waiting will and a value, the later one is kept: the ${last}`, async () => {
    const world = await durableWorld({}, true);
    const will = { topic: 't', payload: Buffer.from('will'), qos: 0, retain: true } as const;
    const [device, other] = [
      await world.connected({ clientId: 'a', will }),
      await world.connected(),
    ];
    world.engine.setFull(true);
    const steps = [() => device.stream.destroy(), () => retain(other, 't', 'value')];
    for (const step of last === 'will' ? steps.reverse() : steps) {
      step();
      await world.settle();
    }
    world.engine.setFull(false);
    await world.settle();
    deepEqual(await valuesOf(other), [last]);
    deepEqual(await valuesAfterCrash(world), [last]);
  });
}

test('a value keeps the time at which it was published', async () => {
  const world = await durableWorld({}, true);
  world.engine.setFull(true);
  world.broker.publish('t', 'x', { retain: true });
  const before = world.broker.inspector.retainedMessage('t');
  await world.clock.advance(60_000);
  world.engine.setFull(false);
  await world.settle();
  const next = await world.crash();
  deepEqual(next.broker.inspector.retainedMessage('t')?.setAtSeconds, before!.setAtSeconds);
});

test('many values are stored in steps, and a stop stores the rest', async () => {
  const world = await durableWorld();
  world.engine.setFull(true);
  for (let n = 0; n < 40; n += 1)
    world.broker.publish(`t/${n}`, 'x'.repeat(100_000), { retain: true });
  world.engine.setFull(false);
  await world.settle();
  equal(world.engine.accepts.held.size, 11);
  await world.sync();
  equal(world.engine.accepts.held.size, 22);
  const closed = world.broker.close();
  await world.sync();
  await closed;
  equal((await world.crash()).broker.metrics.retainedMessages, 40);
});

test('beyond a part of the memory budget, a value is delivered and counted, but not retained', async () => {
  const limits = { memoryBudgetBytes: 64 * 1024 * 1024 };
  const world = await durableWorld({ limits, memoryBytes: () => 0 }, true);
  world.engine.setFull(true);
  for (let n = 0; n < 5000; n += 1) {
    for (const text of ['x', '']) world.broker.publish(`${n}`.padEnd(896), text, { retain: true });
  }
  equal(world.broker.metrics.messagesDroppedStorageFull, 2 * (5000 - 4096));
  equal(world.broker.metrics.retainedMessages, 0);
});

test('a stored session that misses the message is counted, and the value is still kept', async () => {
  const world = await durableWorld({ queueQos0: true }, true);
  const away = await world.lasting();
  await subscribe(away, '#', { qos: 1 });
  away.send({ type: PacketType.disconnect, reasonCode: 0 });
  await world.settle();
  world.engine.setFull(true);
  retain(await world.connected(), 't', 'x');
  await world.settle();
  equal(world.broker.metrics.messagesDroppedStorageFull, 1);
  deepEqual(await valuesAfterCrash(world), ['x']);
});

test('publishDurably does not report a value that is only in memory', async () => {
  const world = await durableWorld({}, true);
  world.engine.isFull = true;
  const message = { topic: 't', payload: Buffer.from('x'), qos: 0, retain: true } as const;
  equal((await world.broker.publishDurably([message])).count, 0);
});

for (const full of [['a'], ['b'], ['a', 'b']]) {
  test(`a value for another home is delivered and stored, with a full disk on ${full.join(' and ')}`, async () => {
    const world = new MeshWorld(['a', 'b']);
    await Promise.all([world.start('a'), world.start('b')]);
    await world.heal();
    const topic = world.keyOn('b', 't');
    const sender = await world.connected(world.keyOn('a', 'sender'));
    const hub = await world.connected(world.keyOn('b', 'hub'));
    await subscribe(hub, '#');
    retain(sender, topic, '0');
    await textsAt(hub);
    for (const home of full) world.engines.get(home)!.setFull(true);
    for (const text of ['1', '2']) retain(sender, topic, text);
    deepEqual(await textsAt(hub), ['1', '2']);
    deepEqual(await valuesOf(await world.connected(world.keyOn('a', 'late'))), ['2']);
    for (const { metrics } of world.brokers.values()) equal(metrics.messagesDroppedStorageFull, 0);
    for (const home of full) world.engines.get(home)!.setFull(false);
    await world.clock.advance(1000);
    for (const home of ['a', 'b']) world.crash(home);
    await Promise.all([world.start('a'), world.start('b')]);
    await world.heal();
    deepEqual(await valuesOf(await world.connected('next')), ['2']);
  });
}

test('an older value that has waited in the log does not replace one that was sent at once', async () => {
  const world = new MeshWorld(['a', 'b'], { disk: 'manual' });
  const sync = async (): Promise<void> => {
    for (let round = 0; round < 20; round += 1) {
      for (const engine of world.engines.values()) engine.sync();
      await world.clock.advance(50);
    }
  };
  await Promise.all([world.start('a'), world.start('b'), sync().then(sync)]);
  const topic = world.keyOn('b', 't');
  const sender = await world.connected(world.keyOn('a', 'sender'));
  retain(sender, topic, 'old');
  await world.clock.advance(2000);
  world.engines.get('a')!.setFull(true);
  retain(sender, topic, 'new');
  await world.clock.advance(2000);
  await sync();
  deepEqual(await valuesOf(await world.connected(world.keyOn('b', 'late'))), ['new']);
});
