/** MQTT 3.1 sets DUP on a repeated PUBREL, which later versions forbid. */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { bytes } from '@godwit/testkit';
import { arrivedAt, publishOf, testBroker } from '../testing/test-broker.ts';

for (const [protocolVersion, answers, isClosed] of [
  [3, [PacketType.pubcomp], false],
  [4, [], true],
  [5, [PacketType.disconnect], true],
] as const) {
  test(`a PUBREL with DUP is ${isClosed ? 'refused' : 'answered'} at protocol level ${protocolVersion}`, async () => {
    const client = await testBroker().connected({ clientId: 'c', protocolVersion });
    client.send(publishOf('a', 'x', { qos: 2 }));
    await client.expect(PacketType.pubrec);
    client.send(bytes`6a 02 00 01`);
    const types = (await arrivedAt(client)).map(({ type }) => type);
    deepEqual([types, client.isClosed], [answers, isClosed]);
  });
}

test('the rules of MQTT 3.1 already hold for a PUBREL that arrives together with CONNECT', async () => {
  const client = testBroker().client(3);
  client.send(bytes`
    10 0f 00 06 4d 51 49 73 64 70 03 00 00 00 00 01 63  # CONNECT
    6a 02 00 01                                         # PUBREL with DUP
  `);
  await client.expect({ type: PacketType.connack, reasonCode: 0 });
  await client.expect({ type: PacketType.pubcomp, packetId: 1 });
});
