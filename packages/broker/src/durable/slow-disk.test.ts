/** A client that acts while the disk is still busy loses no message and revives no subscription. */
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { LargeMessages } from '../output/large-messages.ts';
import { durableWorld } from '../testing/durable-world.ts';
import { textsAt } from '../testing/mesh-clients.ts';
import { arrivedAt, publishOf } from '../testing/test-broker.ts';

for (const [sent, answer] of [
  ['publish', 'pubrec'],
  ['pubrec', 'pubrel'],
  ['pubrel', 'pubcomp'],
] as const) {
  test(`a repeated ${sent} gets no ${answer} before the first one is durable`, async () => {
    const world = await durableWorld();
    const client = await world.lasting({}, 'a');
    const publish = publishOf('a', 'x', { qos: 2, dup: true });
    if (sent !== 'publish') client.send(publish);
    await world.sync();
    await arrivedAt(client);
    for (const _ of [1, 2]) {
      client.send(
        sent === 'publish' ? publish : { type: PacketType[sent], packetId: 1, reasonCode: 0 },
      );
      deepEqual(await arrivedAt(client), []);
    }
    await world.sync();
    equal((await arrivedAt(client)).filter(({ type }) => type === PacketType[answer]).length, 2);
  });
}

for (const isAcknowledged of [false, true]) {
  test(`a new message follows a resend that waits for the disk${isAcknowledged ? ' and is acknowledged meanwhile' : ''}`, async () => {
    const world = await durableWorld({}, true);
    const { accepts } = world.engine;
    const first = await world.lasting({}, 'a');
    world.broker.publish('a', 'old', { qos: 1 });
    const { packetId } = await first.expect(PacketType.publish);
    const [[at, { bytes }]] = accepts.held;
    const read = Promise.withResolvers<Uint8Array>();
    accepts.coming.set(at, read.promise);
    const client = await world.lasting();
    if (isAcknowledged) client.send({ type: PacketType.puback, packetId, reasonCode: 0 });
    world.broker.publish('a', 'new', { qos: 1 });
    deepEqual(await textsAt(client), []);
    read.resolve(bytes);
    deepEqual(await textsAt(client), isAcknowledged ? ['new'] : ['old', 'new']);
  });
}

test('[MQTT-4.6.0-1] a new connection resends from the beginning, wherever the last one stood', async () => {
  const world = await durableWorld({}, true);
  const { accepts } = world.engine;
  await world.lasting({}, 'a');
  for (const text of '123') world.broker.publish('a', text, { qos: 1 });
  await world.sync();
  const [, [at, { bytes }]] = accepts.held;
  const read = Promise.withResolvers<Uint8Array>();
  accepts.coming.set(at, read.promise);
  await (await world.lasting()).expect(PacketType.publish);
  const client = await world.lasting();
  read.resolve(bytes);
  deepEqual(await textsAt(client), [...'123']);
});

test('a new message does not overtake a resend that waits for memory', async t => {
  const world = await durableWorld({}, true);
  const first = await world.lasting({}, 'a');
  world.broker.publish('a', 'old', { qos: 1 });
  await first.expect(PacketType.publish);
  const { mock } = t.mock.method(LargeMessages.prototype, 'holds', () => true);
  const client = await world.lasting();
  world.broker.publish('a', 'new', { qos: 1 });
  deepEqual(await textsAt(client), []);
  mock.restore();
  mock.calls[0].arguments[0]!.advance();
  deepEqual(await textsAt(client), ['old', 'new']);
});

test('a burst is accepted up to the window plus the queue, and all of that is delivered', async () => {
  const world = await durableWorld({ queueFullPolicy: 'reject', limits: { queueMessagesMax: 3 } });
  const client = await world.lasting({ properties: { receiveMaximum: 2 } }, 'a');
  const messages = [...'1234567'].map(text => publishOf('a', text, { qos: 1 }));
  const result = world.broker.publishDurably(messages);
  await world.sync();
  deepEqual([await result, await textsAt(client)], [{ count: 5, fault: null }, [...'12345']]);
});

test('a shared message goes to another member if its session ends before the sync', async () => {
  const world = await durableWorld();
  await world.lasting({}, '$share/g/a');
  const other = await world.lasting({ clientId: 'other' }, '$share/g/a');
  for (const text of '12') world.broker.publish('a', text, { qos: 1 });
  const replaced = world.client();
  await replaced.connect({ clientId: 'lasting', cleanStart: true }).catch(() => {});
  await world.sync();
  await world.sync();
  deepEqual((await textsAt(other)).sort(), ['1', '2']);
});

for (const end of ['unsubscribed', 'revoked']) {
  test(`a subscription that is ${end} while its retained messages are stored stays gone after a crash`, async () => {
    let isAllowed = true;
    const world = await durableWorld({ hooks: { authorizeSubscribe: () => isAllowed } });
    world.broker.publish('a', 'retained', { qos: 1, retain: true });
    await world.sync();
    const client = await world.lasting({}, 'a');
    isAllowed = false;
    if (end === 'revoked') void world.broker.reauthorize();
    else client.send({ type: PacketType.unsubscribe, packetId: 2, filters: ['a'] });
    await world.sync();
    await world.sync();
    isAllowed = true;
    world.engine.isAutomatic = true;
    const next = await world.crash();
    const back = await next.lasting();
    await textsAt(back);
    next.broker.publish('a', 'secret', { qos: 1 });
    deepEqual(await textsAt(back), []);
  });
}
