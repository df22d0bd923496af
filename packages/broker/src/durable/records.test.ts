/** A returning client writes only what has changed, and SUBACK still proves that all of it is stored. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType, ReasonCode, type SubscriptionRequest } from '@godwit/protocol';
import { EngineError } from '@godwit/storage';
import type { RawClient } from '@godwit/testkit';
import { readSession, readSubscription } from '../format/session-record.ts';
import { neverExpires } from '../session/session.ts';
import { type DurableWorld, durableWorld } from '../testing/durable-world.ts';
import { asked } from '../testing/feed-clients.ts';
import { textsAt } from '../testing/mesh-clients.ts';
import { meshWorld } from '../testing/mesh-world.ts';
import { arrivedAt, subscribe } from '../testing/test-broker.ts';

const endless = { properties: { sessionExpiryInterval: neverExpires } };
const usual = { qos: 2, noLocal: false, retainAsPublished: false, identifier: 0 } as const;
type Change = Partial<SubscriptionRequest> & { identifier?: number };

function sendSubscribe(client: RawClient, { identifier, ...change }: Change = {}): void {
  const subscriptions = [{ filter: 'a/#', retainHandling: 0 as const, ...usual, ...change }];
  const properties = identifier ? { subscriptionIdentifiers: [identifier] } : {};
  client.send({ type: PacketType.subscribe, packetId: 1, subscriptions, properties });
}

async function expectSubackAfterSync(world: DurableWorld, client: RawClient): Promise<void> {
  assert.deepEqual(await arrivedAt(client), []);
  await world.sync();
  await client.expect(PacketType.suback);
}

function storedOptions({ engine }: DurableWorld): unknown[] {
  return Array.from(engine.subscriptions.values, row => readSubscription(...row).options);
}

test('a visit that changes nothing writes nothing, also after a restart', async t => {
  const first = await durableWorld({
    hooks: { attributesOf: () => [{ path: 'room', value: 'hall', source: 'identity' }] },
  });
  first.broker.publish('b/other', 'x', { qos: 1, retain: true });
  await first.lasting(endless, 'a/#');
  for (const restarts of [false, true]) {
    const world = restarts ? await first.crash() : first;
    await world.sync();
    const { mock } = t.mock.method(world.engine, 'later');
    const client = await world.lasting(endless);
    await subscribe(client, 'a/#');
    client.send({ type: PacketType.disconnect, reasonCode: 0, ...endless });
    await client.expectClosed();
    assert.equal(mock.callCount(), 0);
  }
});

const changes: Change[] = [
  { qos: 1 },
  { noLocal: true },
  { retainAsPublished: true },
  { identifier: 7 },
];
for (const change of changes) {
  test(`SUBACK waits for the change ${JSON.stringify(change)}, even on a later connection`, async () => {
    const world = await durableWorld();
    sendSubscribe(await world.lasting(endless, 'a/#'), change);
    await world.settle();
    const client = await world.lasting(endless);
    sendSubscribe(client, change);
    await expectSubackAfterSync(world, client);
    assert.deepEqual(storedOptions(world), [{ ...usual, ...change }]);
  });
}

test('a subscription that a failed hook left unstored is written when it is repeated', async t => {
  t.mock.method(process, 'emitWarning', () => {});
  let calls = 0;
  const onSubscribe = (): void => assert.notEqual(++calls, 1);
  const world = await durableWorld({ hooks: { onSubscribe } });
  sendSubscribe(await world.lasting(endless));
  await world.sync();
  assert.deepEqual(storedOptions(world), []);
  await world.lasting(endless, 'a/#');
  assert.deepEqual(storedOptions(world), [usual]);
});

test('the retained message for a repeated subscription survives a crash after SUBACK', async () => {
  const world = await durableWorld();
  const client = await world.lasting(endless, 'a/#');
  world.broker.publish('a/config', 'x', { qos: 1, retain: true });
  await world.sync();
  const { packetId } = await client.expect(PacketType.publish);
  client.send({ type: PacketType.puback, packetId, reasonCode: 0 });
  await subscribe(client, 'a/#', { retainHandling: 1 });
  sendSubscribe(client);
  await expectSubackAfterSync(world, client);
  const next = await world.crash();
  await next.sync();
  await (await next.lasting(endless)).expect({ type: PacketType.publish, retain: true });
});

for (const [what, before, after] of [
  ['an expiry', {}, { expirySeconds: 60 }],
  ['no expiry', { expirySeconds: 60 }, {}],
  ['no deadline', { expirySeconds: 60 }, { expirySeconds: 60 }],
  ['another owner', {}, { owner: 'bob' }],
  ['other attributes', {}, { room: 'yard' }],
] as const) {
  test(`a repeated SUBSCRIBE waits until the session's record has ${what}`, async () => {
    const plain = { expirySeconds: neverExpires, owner: 'ada', room: 'hall' };
    let given = { ...plain, ...before };
    const world = await durableWorld({
      sessionTakeover: 'any-user',
      hooks: {
        authenticate: () => true,
        attributesOf: () => [{ path: 'room', value: given.room, source: 'identity' }],
      },
    });
    const visit = (filter?: string): Promise<RawClient> =>
      world.lasting(
        { username: given.owner, properties: { sessionExpiryInterval: given.expirySeconds } },
        filter,
      );
    (await visit('a/#')).send({ type: PacketType.disconnect, reasonCode: 0 });
    await world.sync();
    given = { ...plain, ...after };
    const client = await visit();
    sendSubscribe(client);
    await expectSubackAfterSync(world, client);
    const { room, ...fields } = given;
    assert.partialDeepStrictEqual(readSession(world.engine.sessions.values.get('lasting')!), {
      ...{ ...fields, expiresAtMs: 0 },
      attributes: `[["room","${room}","identity"]]`,
    });
  });
}

test('a DISCONNECT that makes a session endless is stored', async () => {
  const world = await durableWorld();
  (await world.lasting({}, 'a/#')).send({ type: PacketType.disconnect, reasonCode: 0, ...endless });
  await world.sync();
  const record = readSession(world.engine.sessions.values.get('lasting')!);
  assert.equal(record.expirySeconds, neverExpires);
});

test('among several homes, a repeated SUBSCRIBE is written only if a message is retained', async t => {
  const world = await meshWorld(['a', 'b']);
  const client = await world.connected(world.keyOn('a', 'device'), endless);
  await subscribe(client, 'r/#');
  await world.clock.advance(100);
  const { mock } = t.mock.method(world.engines.get('a')!.subscriptions, 'put');
  await subscribe(client, 'r/#');
  world.brokers.get('b')!.publish(world.keyOn('b', 'r/'), 'x', { qos: 1, retain: true });
  await client.expect(PacketType.publish);
  assert.equal(mock.callCount(), 0);
  await subscribe(client, 'r/#');
  await client.expect({ type: PacketType.publish, retain: true });
  const [key, bytes] = mock.calls[0].arguments;
  assert.notEqual(readSubscription(key, bytes!).feedAfter, null);
});

test('a repeated SUBSCRIBE is written while a home that may retain a message is silent', async t => {
  const world = await meshWorld(['a', 'b']);
  const client = await world.connected(world.keyOn('a', 'device'), endless);
  await subscribe(client, 'a/#');
  await world.clock.advance(100);
  const { mock } = t.mock.method(world.engines.get('a')!.subscriptions, 'put');
  world.isolate('b');
  sendSubscribe(client);
  await world.clock.advance(10_000);
  await client.expect(PacketType.suback);
  assert.equal(mock.callCount(), 1);
});

for (const table of ['sessions', 'subscriptions'] as const) {
  test(`the end of an earlier write of ${table} does not stand for a later one`, async t => {
    const world = await durableWorld();
    await world.lasting(endless, 'a/#');
    const isSession = table === 'sessions';
    sendSubscribe(await world.lasting(isSession ? {} : endless), { noLocal: !isSession });
    await world.settle();
    const later = Promise.withResolvers<void>();
    t.mock.method(world.engine[table], 'put', () => later.promise);
    sendSubscribe(await world.lasting(endless));
    await world.sync();
    const client = await world.lasting(endless);
    sendSubscribe(client);
    assert.deepEqual(await arrivedAt(client), []);
    later.resolve();
    await client.expect(PacketType.suback);
  });
}

test('a repeated subscription that is still owed retained messages is owed them after a crash too', async () => {
  const world = await durableWorld({ limits: { queueMessagesMax: 2 } }, true);
  for (const name of 'abcdef') world.broker.publish(`a/${name}`, name, { qos: 1, retain: true });
  const client = await world.lasting({ properties: { receiveMaximum: 1 } });
  for (const _ of [1, 2]) {
    sendSubscribe(client, { qos: 1 });
    await world.sync();
  }
  const texts = await textsAt(await (await world.crash()).lasting());
  assert.deepEqual(new Set(texts), new Set('abcdef'));
});

test('a subscription that has got all retained messages is owed none after a crash', async () => {
  const world = await durableWorld();
  world.broker.publish('a/1', 'x', { qos: 1, retain: true });
  const client = await world.lasting();
  sendSubscribe(client);
  await world.settle();
  world.broker.publish('a/1', '', { retain: true });
  for (const _ of [1, 2, 3]) await world.sync();
  const [row] = world.engine.subscriptions.values;
  assert.equal(readSubscription(...row).feedAfter, null);
});

test("SUBACK waits until a stream reader's new start is stored, although its options are the same", async () => {
  const world = await durableWorld({ streams: [{ name: 's', filter: 'a' }] }, true);
  const client = await world.lasting();
  await asked(client, '$stream/s');
  await world.settle();
  world.engine.isAutomatic = false;
  sendSubscribe(client, { filter: '$stream/s@earliest', qos: 1 });
  await expectSubackAfterSync(world, client);
});

test('options that a refusal has rolled back are stored again by the next SUBSCRIBE', async t => {
  const world = await durableWorld({}, true);
  const client = await world.lasting({}, 'a/#');
  const { mock } = t.mock.method(world.engine.subscriptions, 'put');
  mock.mockImplementationOnce(() => Promise.reject(new EngineError('full', 'by hand')));
  const changed = { ...usual, filter: 'a/#', qos: 1, retainHandling: 2 } as const;
  client.send({ type: PacketType.subscribe, packetId: 1, subscriptions: [changed, changed] });
  assert.equal((await client.expect(PacketType.suback)).reasonCodes[0], ReasonCode.quotaExceeded);
  await subscribe(client, 'a/#', { retainHandling: 2 });
  assert.deepEqual(storedOptions(world), [usual]);
});
