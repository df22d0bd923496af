import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ConnectPacket, type Packet, PacketType } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import type { BrokerOptions } from '../options/broker-options.ts';
import { durableWorld } from '../testing/durable-world.ts';
import { asked, fedAt } from '../testing/feed-clients.ts';
import { arrivedAt, subscribe, testBroker, textOf } from '../testing/test-broker.ts';

const { pingreq, pingresp, puback, pubcomp, publish, pubrec, pubrel } = PacketType;

/** Answers a packet as a client does. */
function answer(client: RawClient, packet: Packet): void {
  if (packet.type !== publish && packet.type !== pubrel) return;
  const type = packet.type !== publish ? pubcomp : packet.qos === 1 ? puback : pubrec;
  client.send({ type, packetId: packet.packetId, reasonCode: 0 });
}

async function answerAll(client: RawClient): Promise<void> {
  for (let all = await arrivedAt(client); all.length > 0; all = await arrivedAt(client))
    for (const packet of all) answer(client, packet);
}

async function burst(count: number, connect: Partial<ConnectPacket>, options: BrokerOptions = {}) {
  const bench = testBroker(options);
  bench.broker.setClientLimits([{ kind: 'clientId', value: 'limited', inflightMax: 50 }]);
  const client = await bench.connected({ clientId: 'reader', keepAlive: 60, ...connect });
  await subscribe(client, 't');
  const add = (qos: 1 | 2 = 1): void => {
    for (let n = 0; n < count; n += 1) bench.broker.publish('t', `${n}`, { qos });
  };
  return { ...bench, client, add };
}

const lasting = { properties: { sessionExpiryInterval: 100 } };
for (const [name, connect, options, expected] of [
  ['nothing', {}, {}, 20],
  ['a lasting session', lasting, {}, 20],
  ['the largest Receive Maximum', { properties: { receiveMaximum: 65_535 } }, {}, 20],
  ['a long queue', {}, { limits: { queueMessagesMax: 1024 } }, 20],
  ['a Receive Maximum', { properties: { receiveMaximum: 2000 } }, {}, 1024],
  ['no Keep Alive', { keepAlive: 0 }, {}, 1024],
  ['limits.inflightMax', {}, { limits: { inflightMax: 1024 } }, 1024],
  ['its own inflightMax', { clientId: 'limited' }, {}, 50],
  ['a short queue', {}, { limits: { queueMessagesMax: 1000 } }, 1024],
] as const) {
  test(`a client with ${name} first gets ${expected} messages`, async () => {
    const { client, add } = await burst(1100, connect, options);
    add();
    assert.equal((await arrivedAt(client)).length, expected);
  });
}

for (const [perSecond, qos] of [
  [1, 1],
  [5, 1],
  [5, 2],
  [30, 1],
] as const) {
  test(`a client that handles ${perSecond} packets of QoS ${qos} a second has each ping answered in time`, async () => {
    const count = 100 * perSecond;
    const { client, add, clock } = await burst(count, {});
    add(qos);
    const [unread, texts, waits]: [Packet[], string[], number[]] = [[], [], []];
    for (let second = 1; texts.length < count; second += 1) {
      assert(second < 1000, 'the messages have stopped');
      if (second % 60 === 0) client.send({ type: pingreq });
      unread.push(...(await arrivedAt(client)));
      for (const packet of unread.splice(0, perSecond)) {
        if (packet.type === pingresp) waits.push(second % 60);
        if (packet.type === publish) texts.push(textOf(packet));
        answer(client, packet);
      }
      await clock.advance(1000);
    }
    assert.deepEqual(texts.map(Number), [...texts.keys()]);
    // MQTT.js waits for half of its Keep Alive.
    assert(waits.length > 0 && Math.max(...waits) < 30, `the answers took ${waits} s`);
  });
}

test('the window of a fast client doubles with each round trip, and shrinks after a pause', async () => {
  const { client, add, clock } = await burst(5000, {});
  add();
  const windows: number[] = [];
  for (let trip = 0; trip < 9; trip += 1) {
    const packets = await arrivedAt(client);
    windows.push(packets.length);
    for (const packet of packets) answer(client, packet);
  }
  assert.deepEqual(windows, [20, 20, 40, 80, 160, 320, 640, 1024, 1024]);
  const held = await arrivedAt(client);
  await clock.advance(20_000);
  for (const packet of held.slice(0, 100)) answer(client, packet);
  assert.deepEqual(await arrivedAt(client), []);
});

test('a returning client gets its messages in flight again, at its pace', async () => {
  const chosen = { properties: { ...lasting.properties, receiveMaximum: 100 } };
  const { client, add, connected } = await burst(100, chosen);
  add();
  assert.equal((await arrivedAt(client)).length, 100);
  const again = await connected({ clientId: 'reader', keepAlive: 60, cleanStart: false });
  const windows: number[] = [];
  for (let trip = 0; trip < 5; trip += 1) {
    const packets = await arrivedAt(again);
    windows.push(packets.length);
    for (const packet of packets) answer(again, packet);
  }
  assert.deepEqual(windows, [20, 20, 40, 20, 0]);
});

test('a worker holds as many jobs as its queue allows, also when it returns', async () => {
  const queues = [{ name: 'jobs', filter: 'jobs/#', inflightMax: 50 }];
  const world = await durableWorld({ queues }, true);
  const connect = { clientId: 'worker', keepAlive: 60, cleanStart: false, ...lasting };
  const worker = await world.connected(connect);
  await asked(worker, '$queue/jobs');
  for (let n = 0; n < 60; n += 1) world.broker.publish('jobs/a', `${n}`, { qos: 1 });
  await world.clock.advance(1000);
  const jobs = await fedAt(worker);
  answer(worker, jobs[0].packet);
  await world.clock.advance(1000);
  assert.deepEqual([jobs.length, (await fedAt(worker)).length], [50, 1]);
  const again = await world.connected(connect);
  await world.clock.advance(100);
  assert.equal((await fedAt(again)).length, 50);
});

for (const [idleSeconds, expected] of [
  [5, 300],
  [10, 300],
  [16, 20],
]) {
  test(`${idleSeconds} s after it has acknowledged 300 messages, a client gets ${expected} at once`, async () => {
    const { client, add, clock } = await burst(300, {});
    add();
    await answerAll(client);
    await clock.advance(1000 * idleSeconds);
    add();
    add();
    assert.equal((await arrivedAt(client)).length, expected);
  });
}

test("an earlier connection's pace does not shrink the window of the next", async () => {
  const { client, add, clock, connected } = await burst(300, lasting);
  add();
  await answerAll(client);
  const again = await connected({ clientId: 'reader', keepAlive: 0, cleanStart: false });
  await clock.advance(30_000);
  add();
  assert.equal((await arrivedAt(again)).length, 300);
});
