import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { type FrameReader, PacketType } from '@godwit/protocol';
import { publishOf, subscribe, testBroker } from '../testing/test-broker.ts';
import type { TracedPacket } from './trace-types.ts';

const lines = (packets: readonly TracedPacket[]): string[] =>
  packets.map(({ clientId, direction, packet }) => `${clientId} ${direction} ${packet.type}`);

test('a trace shows what one client sends and gets, from its CONNECT on', async () => {
  const { broker, connected, settle } = testBroker();
  const seen: TracedPacket[] = [];
  const stop = broker.tracer.start({ clientId: 'a' }, packet => seen.push(packet));
  const password = Uint8Array.of(1, 2, 3);
  const a = await connected({ clientId: 'a', username: 'u', password });
  const b = await connected({ clientId: 'b' });
  await subscribe(a, 'x', { qos: 0 });
  b.send(publishOf('x', 'hello'));
  b.send(publishOf('y', 'not for a'));
  await settle();
  deepEqual(lines(seen), [
    'a received CONNECT',
    'a sent CONNACK',
    'a received SUBSCRIBE',
    'a sent SUBACK',
    'a sent PUBLISH',
  ]);
  equal(seen[0].packet.password, '(hidden)');
  deepEqual(
    [seen[1].packet.reasonCode, seen[3].packet.reasonCodes],
    ['0x00 Success', ['0x00 Granted QoS 0']],
  );
  equal(seen[4].packet.payload, 'hello');
  stop();
  b.send(publishOf('x', 'unseen'));
  await settle();
  equal(seen.length, 5);
});

test('a trace has no token that comes as a user name', async () => {
  const { broker, connected } = testBroker();
  const seen: TracedPacket[] = [];
  broker.tracer.start({ clientId: 'a' }, packet => seen.push(packet));
  await connected({ clientId: 'a', username: 'eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJhZGEifQ.c2ln' });
  equal(seen[0].packet.username, '(token)');
});

test('a trace of a topic follows it from one client to the other, by alias as well', async () => {
  const { broker, connected, settle } = testBroker();
  const a = await connected({ clientId: 'a' });
  const b = await connected({ clientId: 'b' });
  await subscribe(a, '#', { qos: 0 });
  const seen: TracedPacket[] = [];
  broker.tracer.start({ topic: 'x/+' }, packet => seen.push(packet));
  b.send(publishOf('x/1', 'first', { properties: { topicAlias: 1 } }));
  b.send(publishOf('', '\u0000', { properties: { topicAlias: 1 } }));
  b.send(publishOf('y/1', 'other'));
  b.send(publishOf('x/2', 'z'.repeat(300)));
  await settle();
  deepEqual(
    seen.map(({ clientId, packet }) => [clientId, packet.topic, packet.payload]),
    [
      ['b', 'x/1', 'first'],
      ['b', 'x/1', '0x00'],
      ['b', 'x/2', `${'z'.repeat(256)}… (44 bytes more)`],
      ['a', 'x/1', 'first'],
      ['a', 'x/1', '0x00'],
      ['a', 'x/2', `${'z'.repeat(256)}… (44 bytes more)`],
    ],
  );
});

for (const qos of [0, 1] as const) {
  test(`a trace can start while a slow client is in the middle of a QoS ${qos} message`, async () => {
    const { broker, connected, settle } = testBroker();
    const slow = await connected({ clientId: 'slow' });
    await subscribe(slow, 'x', { qos });
    slow.stream.pause();
    broker.publish('x', new Uint8Array(900_000), { qos });
    await settle();
    const seen: TracedPacket[] = [];
    broker.tracer.start({}, packet => seen.push(packet));
    slow.stream.resume();
    equal((await slow.expect({ type: PacketType.publish })).payload.length, 900_000);
    broker.publish('x', 'next', { qos });
    await settle();
    deepEqual(
      seen.map(({ packet }) => packet.payload),
      ['next'],
    );
  });
}

test('a trace keeps no copy of a large message for each subscriber', async () => {
  const { broker, connected, settle } = testBroker();
  const frames = new Set<FrameReader>();
  const sizes: number[] = [];
  broker.tracer.observe({
    onFrame(_, direction, frame) {
      if (direction === 'sent') frames.add(frame);
      if (frame.header >> 4 === PacketType.publish) sizes.push(frame.end - frame.bodyStart);
    },
    onClosed() {},
  });
  const clients = [await connected({ clientId: 'a' }), await connected({ clientId: 'b' })];
  for (const client of clients) await subscribe(client, 'x', { qos: 1 });
  clients[1].stream.pause();
  // All subscribers share a payload of more than 1 MiB.
  broker.publish('x', new Uint8Array(2_000_000), { qos: 1 });
  await settle();
  deepEqual(sizes, [2_000_006]);
  deepEqual(
    Array.from(frames, frame => frame.bytes.length + frame.carriedBytes < 100),
    [true, true],
  );
});
