import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType, ReasonCode } from '@godwit/protocol';
import { publishOf, subscribe, testBroker } from '../testing/test-broker.ts';
import type { MessageCounts } from './message-counts.ts';

test('connections are counted by why they ended', async () => {
  const { broker, client, connected, settle } = testBroker({ limits: { sessionsMax: 1 } });
  const one = await connected({ clientId: 'one' });
  equal((await client().connect({ clientId: 'two' })).reasonCode, ReasonCode.quotaExceeded);
  equal(broker.metrics.sessionsRefused, 1);
  broker.disconnect('one');
  await one.expect({ type: PacketType.disconnect });
  one.stream.destroy();
  await settle();
  deepEqual(
    [...broker.endings],
    [
      [ReasonCode.quotaExceeded, 1],
      [ReasonCode.administrativeAction, 1],
    ],
  );
});

test('messages are counted by version and QoS, alike on the fast lane and beside it', async () => {
  for (const hooks of [{}, { onPublish() {} }]) {
    const { broker, client, connected, settle } = testBroker({ hooks });
    const reader = await connected({ clientId: 'reader' });
    await subscribe(reader, 'a', { qos: 1 });
    const old = client(4);
    await old.connect({ clientId: 'old', protocolVersion: 4 });
    await subscribe(old, 'a', { qos: 1 });
    const publisher = await connected({ clientId: 'publisher' });
    for (const text of ['1', '22', '333']) publisher.send(publishOf('a', text));
    publisher.send(publishOf('a', '4444', { qos: 1 }));
    await settle();
    const counted = (counts: MessageCounts): readonly (readonly number[])[] =>
      counts
        .list()
        .filter(({ messages }) => messages > 0)
        .map(({ version, qos, messages, payloadBytes }) => [version, qos, messages, payloadBytes]);
    deepEqual(counted(broker.messageCounts.received), [
      [5, 0, 3, 6],
      [5, 1, 1, 4],
    ]);
    deepEqual(counted(broker.messageCounts.sent), [
      [4, 0, 3, 6],
      [4, 1, 1, 4],
      [5, 0, 3, 6],
      [5, 1, 1, 4],
    ]);
  }
});
