import { deepEqual, equal, fail } from 'node:assert/strict';
import { test } from 'node:test';
import { encodePacket, PacketType } from '@godwit/protocol';
import { subscriptionKey, writeSession, writeSubscription } from '../format/session-record.ts';
import { receiversPerTurn } from '../load/turns.ts';
import { type DurableWorld, durableWorld } from '../testing/durable-world.ts';
import { publishOf, testBroker } from '../testing/test-broker.ts';

const devices = 300;
/** The devices take turns with these subscriptions. */
const kinds = [
  { qos: 1, retainAsPublished: false, identifier: undefined },
  { qos: 2, retainAsPublished: false, identifier: undefined },
  { qos: 1, retainAsPublished: true, identifier: undefined },
  { qos: 1, retainAsPublished: false, identifier: 7 },
  { qos: 1, retainAsPublished: false, identifier: 268_435_455 },
] as const;

/** Every third device has a message of its own first, so the delivery numbers differ. */
async function sleepingFleet(): Promise<DurableWorld> {
  const world = await durableWorld({}, true);
  for (let n = 0; n < devices; n += 1) {
    const { identifier, ...options } = kinds[n % kinds.length];
    const device = await world.lasting({ clientId: `d${n}` });
    device.send({
      type: PacketType.subscribe,
      packetId: 1,
      subscriptions: ['all', `d${n}`].map(filter => ({
        filter,
        ...options,
        noLocal: false,
        retainHandling: 0,
      })),
      ...(identifier && { properties: { subscriptionIdentifiers: [identifier] } }),
    });
    await device.expect(PacketType.suback);
    device.send({ type: PacketType.disconnect, reasonCode: 0 });
    await world.settle();
    if (n % 3 === 0) world.broker.publish(`d${n}`, 'own', { qos: 2, retain: true });
  }
  return world;
}

async function comeBack(world: DurableWorld, n: number, notices: string[]): Promise<void> {
  const { qos, retainAsPublished, identifier } = kinds[n % kinds.length];
  const device = await world.lasting({ clientId: `d${n}` });
  for (const [index, text] of (n % 3 === 0 ? ['own', ...notices] : notices).entries()) {
    const got = await device.expect(PacketType.publish);
    deepEqual(
      [
        `${Buffer.from(got.payload)}`,
        got.packetId,
        got.qos,
        got.retain,
        got.properties?.subscriptionIdentifiers?.[0],
      ],
      [text, index + 1, qos, retainAsPublished, identifier],
    );
  }
}

test('devices get broadcasts in order and on their own terms, and few read the lists', async t => {
  let world = await sleepingFleet();
  const notices = ['first', 'second'];
  for (const text of notices) world.broker.publish('all', text, { qos: 2, retain: true });
  await world.settle();
  // After the crash, 30 devices have the notices in flight and 30 have them in their queues.
  for (const returning of [30, 60]) {
    const { mock } = t.mock.method(world.engine.accepts, 'read');
    for (let n = devices - returning; n < devices; n += 1) await comeBack(world, n, notices);
    equal(mock.callCount(), returning / 3 + kinds.length * notices.length);
    world = await world.crash();
  }
});

test('a start writes no record of a session that was offline or never expires', async t => {
  const world = await durableWorld({}, true);
  await world.lasting({ clientId: 'endless', properties: { sessionExpiryInterval: 0xffffffff } });
  await world.lasting({ clientId: 'connected' });
  (await world.lasting({ clientId: 'offline' })).send({
    type: PacketType.disconnect,
    reasonCode: 0,
  });
  await world.settle();
  const engine = world.engine.crash();
  const { mock } = t.mock.method(engine.sessions, 'put');
  await testBroker({ engine }, world.clock).broker.start();
  deepEqual(
    mock.calls.map(call => call.arguments[0]),
    ['connected'],
  );
});

test('a start ends all sessions that have expired, although that takes several turns', async () => {
  const world = await durableWorld({}, true);
  for (let number = 1; number <= 2500; number += 1) {
    const record = { number, expirySeconds: 1, expiresAtMs: 1, owner: null, attributes: '' };
    void world.engine.sessions.put(`d${number}`, writeSession(record));
  }
  const next = await world.crash(2000);
  await next.broker.start();
  equal(next.broker.metrics.sessions, 0);
  for await (const { key } of next.engine.sessions.load()) fail(`${key} is still stored`);
});

test('other clients are served between the broadcasts of a client', async () => {
  const topics: string[] = [];
  const before = await durableWorld(
    { hooks: { onPublish: (_, { topic }) => void topics.push(topic) } },
    true,
  );
  const options = { qos: 1, noLocal: false, retainAsPublished: false, identifier: 0 } as const;
  for (let number = 1; number <= receiversPerTurn; number += 1) {
    const record = {
      number,
      expirySeconds: 0xffffffff,
      expiresAtMs: 0,
      owner: null,
      attributes: '',
    };
    void before.engine.sessions.put(`d${number}`, writeSession(record));
    void before.engine.subscriptions.put(
      subscriptionKey(number, 'all'),
      writeSubscription(options, false),
    );
  }
  const world = await before.crash();
  const [backend, other] = [await world.connected(), await world.connected()];
  const notices = [1, 2, 3].map(packetId => publishOf('all', 'notice', { qos: 1, packetId }));
  backend.send(Buffer.concat(notices.map(packet => encodePacket(packet, 5)!)));
  other.send(publishOf('other', 'reading'));
  for (const packetId of [1, 2, 3]) await backend.expect({ type: PacketType.puback, packetId });
  deepEqual(topics, ['all', 'other', 'all', 'all']);
});

test('a start keeps a broadcast exactly until its last receiver has it', async () => {
  const before = await sleepingFleet();
  before.broker.publish('all', 'notice', { qos: 1 });
  for (let n = 0; n < devices; n += 3) before.broker.endSession(`d${n}`);
  const fetchNotice = async (world: DurableWorld, n: number): Promise<void> => {
    const device = await world.lasting({ clientId: `d${n}` });
    const { packetId } = await device.expect(PacketType.publish);
    device.send({ type: PacketType.puback, packetId, reasonCode: 0 });
    await world.sync();
  };
  for (let n = 2; n < devices; n += 1) if (n % 3 !== 0) await fetchNotice(before, n);
  const world = await before.crash();
  const { held } = world.engine.accepts;
  deepEqual(
    Array.from(held.values(), ({ holders }) => holders),
    [1],
  );
  await fetchNotice(world, 1);
  equal(held.size, 0);
});
