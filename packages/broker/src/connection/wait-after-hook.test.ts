import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { publishOf, subscribe, testBroker } from '../testing/test-broker.ts';

const { publish, puback } = PacketType;

test('acknowledgements are read while a message waits for room after a late permission', async () => {
  const { connected, clock } = testBroker({
    queueFullPolicy: 'reject',
    limits: { inflightMax: 1, queueMessagesMax: 1 },
    hooks: { authorizePublish: async () => true },
  });
  const client = await connected({ protocolVersion: 4 });
  await subscribe(client, '#', { qos: 1 });
  client.send(publishOf('a', 'in flight', { qos: 1, packetId: 1 }));
  const { packetId } = await client.expect(publish);
  await client.expect(puback);
  client.send(publishOf('b', 'queued', { qos: 1, packetId: 2 }));
  await client.expect(puback);
  client.send(publishOf('c', 'waits for room', { qos: 1, packetId: 3 }));
  await client.expectNothing();
  client.send({ type: puback, packetId, reasonCode: 0 });
  await client.expect({ type: publish, topic: 'b' });
  await clock.advance(1000);
  await client.expect({ type: puback, packetId: 3 });
});
