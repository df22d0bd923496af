/** A message that found no room at first is not lost when there is room again. */
import { deepEqual } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { EngineError } from '@godwit/storage';
import { durableWorld } from '../testing/durable-world.ts';
import { textsAt } from '../testing/mesh-clients.ts';
import { arrivedAt, publishOf, subscribe } from '../testing/test-broker.ts';

for (const full of ['disk', 'queue']) {
  test(`an MQTT 3.1.1 client's resend after a full ${full} does not pass for a duplicate`, async () => {
    const world = await durableWorld(
      { queueFullPolicy: 'reject', limits: { queueMessagesMax: full === 'queue' ? 1 : 9 } },
      true,
    );
    const reader = await world.lasting();
    await subscribe(reader, 'a', { qos: 1 });
    reader.stream.destroy();
    const connect = () =>
      world.connected({ clientId: 'old', cleanStart: false, protocolVersion: 4 });
    const first = await connect();
    world.broker.publish('a', '1', { qos: 1 });
    await world.settle();
    world.engine.setFull(full === 'disk');
    first.send(publishOf('a', '2', { qos: 2 }));
    deepEqual(await arrivedAt(first), []);
    const second = await connect();
    second.send(publishOf('a', '2', { qos: 2, dup: true }));
    deepEqual(await arrivedAt(second), []);
    world.engine.setFull(false);
    const back = await world.lasting();
    await world.clock.advance(1000);
    await second.expect(PacketType.pubrec);
    deepEqual(await textsAt(back), ['1', '2']);
  });
}

test('a retained message that the table had refused is saved although the log stays full', async t => {
  const { broker, clock, engine, settle } = await durableWorld({}, true);
  const put = t.mock.method(engine.retained, 'put', async () => {
    throw new EngineError('full', 'by hand');
  });
  broker.publish('a', 'x', { qos: 1, retain: true });
  await settle();
  await clock.advance(20_000);
  deepEqual([engine.accepts.held.size, engine.retained.values.size], [1, 0]);
  put.mock.restore();
  await clock.advance(7000);
  deepEqual([engine.accepts.held.size, engine.retained.values.size], [0, 1]);
});

/** A broker whose table of retained messages refuses the topic `refused` at each sync. */
async function worldWithRefusedValue(t: TestContext) {
  const world = await durableWorld();
  const { engine } = world;
  (await world.lasting({}, 'other')).stream.destroy();
  const write = engine.retained.put.bind(engine.retained);
  const put = t.mock.method(engine.retained, 'put', async (key: string, bytes: Uint8Array) => {
    if (key !== 'refused') return write(key, bytes);
    await new Promise<void>(resolve => engine.accepts.settle(resolve));
    throw new EngineError('full', 'by hand');
  });
  const syncAll = async () => {
    for (let i = 0; i < 3; i += 1) await world.sync();
  };
  world.broker.publish('refused', 'kept', { qos: 1, retain: true });
  await syncAll();
  const valuesAfterCrash = async () => {
    await syncAll();
    const client = await (await world.crash()).connected();
    await subscribe(client, '#');
    return (await textsAt(client)).sort();
  };
  return { ...world, put, syncAll, valuesAfterCrash };
}

test('a refused retained message survives a crash if another is saved during its retry', async t => {
  const { broker, engine, sync, valuesAfterCrash } = await worldWithRefusedValue(t);
  broker.publish('other', 'saved', { qos: 1, retain: true });
  await sync();
  engine.accepts.drained();
  deepEqual(await valuesAfterCrash(), ['kept', 'saved']);
});

for (const hasRoom of [false, true]) {
  test(`a refused retained message revives no replaced value (room at last: ${hasRoom})`, async t => {
    const { broker, engine, put, syncAll, valuesAfterCrash } = await worldWithRefusedValue(t);
    // The offline session keeps the entry of the first value in the log.
    broker.publish('other', 'old', { qos: 1, retain: true });
    for (const text of ['newer', 'newest']) broker.publish('other', text, { retain: true });
    await syncAll();
    if (hasRoom) put.mock.restore();
    engine.accepts.drained();
    await syncAll();
    const held = engine.accepts.held.size;
    deepEqual(await valuesAfterCrash(), ['kept', 'newest']);
    deepEqual(held, hasRoom ? 1 : 3);
  });
}

test('the entries that waited behind a refused retained message are released once', async t => {
  const { broker, engine, put, syncAll } = await worldWithRefusedValue(t);
  const release = t.mock.method(engine.accepts, 'release');
  for (const topic of ['early', 'late']) {
    broker.publish(topic, 'x', { qos: 1, retain: true });
    await syncAll();
    put.mock.restore();
    engine.accepts.drained();
    await syncAll();
  }
  deepEqual([release.mock.callCount(), engine.accepts.held.size], [3, 0]);
});
