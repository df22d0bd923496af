/** A message frees its place in the client's Receive Maximum when its exchange ends. */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { ReceivingClient } from '../testing/receiving-client.ts';

for (const qos of [1, 2] as const) {
  test(`one place is enough for a series of QoS ${qos} messages`, async t => {
    const client = new ReceivingClient(t, { receiveMaximum: 1 });
    const topics = await client.read('#', { qos });
    for (const packetId of [1, 2, 3]) {
      await client.send(`${packetId}`, { qos });
      if (qos === 2) client.last.send({ type: PacketType.pubrel, packetId, reasonCode: 0 });
    }
    deepEqual(topics, ['1', '2', '3']);
  });
}
