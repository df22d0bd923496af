/** A will is published exactly once, whenever the broker stops or crashes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { writeWill } from '../../format/will-record.ts';
import { type DurableWorld, durableWorld, worldOf } from '../../testing/durable-world.ts';
import { HandEngine } from '../../testing/hand-engine.ts';
import { arrivedAt, testBroker, textOf } from '../../testing/test-broker.ts';
import { WillStore } from './will-store.ts';

function sensor(world: DurableWorld, text: string, willDelayInterval = 0) {
  const will = { topic: 'alarm', payload: Buffer.from(text), qos: 1, retain: false } as const;
  return world.lasting({
    clientId: 'sensor',
    will: { ...will, properties: { willDelayInterval } },
  });
}

async function watchedWorld(): Promise<DurableWorld> {
  const world = await durableWorld();
  (await world.lasting({}, 'alarm')).stream.destroy();
  await world.sync();
  return world;
}

async function alarms(world: DurableWorld): Promise<string[]> {
  await world.clock.advance(60_000);
  await world.sync();
  const packets = await arrivedAt(await world.lasting());
  return packets.filter(packet => packet.type === PacketType.publish).map(textOf);
}

for (const delay of [0, 5]) {
  test(`a will with ${delay} s of delay comes once over repeated orderly restarts`, async () => {
    let world = await watchedWorld();
    await sensor(world, 'gone', delay);
    for (let i = 0; i < 4; i += 1) {
      await Promise.all([world.broker.close(), world.clock.advance(5000)]);
      world = await world.crash();
    }
    assert.deepEqual(await alarms(world), ['gone']);
    assert.equal(world.engine.wills.values.size, 0);
  });
}

for (const syncs of [0, 1, 2]) {
  test(`a will comes once if the broker keeps crashing after ${syncs} syncs`, async () => {
    let world = await watchedWorld();
    const client = await sensor(world, 'gone');
    await world.sync();
    client.stream.destroy();
    for (let crash = 0; crash < 3; crash += 1) {
      for (let i = 0; i < syncs; i += 1) await world.sync();
      world = await world.crash();
    }
    assert.deepEqual(await alarms(world), ['gone']);
  });
}

test('an imported will comes once if the first start crashes before the table of wills is written', async t => {
  const world = await watchedWorld();
  const will = { topic: 'alarm', payload: Buffer.from('gone'), qos: 1, retain: false } as const;
  world.engine.wills.values.set('sensor', writeWill({ clientId: 'sensor', dueAtMs: 0, will }));
  const first = world.engine.crash();
  t.mock.method(first.wills, 'put', () => new Promise(() => {}));
  await testBroker({ engine: first }, world.clock).settle();
  first.sync();
  const engine = Object.assign(first.crash(), { isAutomatic: true });
  assert.deepEqual(await alarms(await worldOf({}, engine, world.clock)), ['gone']);
});

test('a client that returns right after a crash does not cancel a will without delay', async () => {
  const world = await watchedWorld();
  await sensor(world, 'gone');
  await world.sync();
  const next = await world.crash();
  await sensor(next, 'later');
  assert.deepEqual(await alarms(next), ['gone']);
});

test("a will that waits for room survives a crash beside its client's new will", async () => {
  const world = await watchedWorld();
  await sensor(world, 'first');
  await world.sync();
  world.engine.accepts.offer = () => 0;
  await sensor(world, 'second');
  await world.sync();
  assert.deepEqual(await alarms(await world.crash()), ['first', 'second']);
});

test('a will that found the disk full is stored when there is room', async () => {
  const world = await watchedWorld();
  await world.lasting({ clientId: 'sensor' });
  await world.sync();
  world.engine.setFull(true);
  await sensor(world, 'gone');
  world.engine.setFull(false);
  await world.sync();
  assert.deepEqual(await alarms(await world.crash()), ['gone']);
});

for (const autosaves of [false, true]) {
  test(`waiting for a will's record ${autosaves ? 'ends the delay of autosave' : 'writes it only once'}`, async t => {
    const engine = new HandEngine(true);
    Object.assign(engine.accepts, { autosaves });
    const store = new WillStore(engine);
    const put = t.mock.method(engine.wills, 'put');
    const id = store.add('sensor');
    const will = { topic: 'alarm', payload: Buffer.from('gone'), qos: 1, retain: false } as const;
    const origin = { id, session: 0, account: '' };
    store.put({ clientId: 'sensor', dueAtMs: 0, will, origin }, true);
    assert.ok(await store.saved(id));
    assert.equal(put.mock.callCount(), autosaves ? 2 : 1);
  });
}
