import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { type Packet, PacketType, type QoS } from '@godwit/protocol';
import { adminBench } from '../testing/admin-bench.ts';
import { limitUses } from './limit-uses.ts';

function publish(topic: string, bytes = 1, qos: QoS = 0, topicAlias?: number): Packet {
  const message = { topic, payload: new Uint8Array(bytes), qos, packetId: qos };
  const properties = topicAlias === undefined ? {} : { topicAlias };
  return { type: PacketType.publish, ...message, dup: false, retain: false, properties };
}

test('a protocol error is a hit only of the limit that caused it', async t => {
  const { broker, client } = await adminBench(t);
  const limits = {
    packetBytesMax: 2000,
    topicLevelsMax: 3,
    maximumQoS: 1,
    topicAliasMaximum: 2,
  } as const;
  broker.setLimits(limits);
  const hitsAfter = async (packet: Packet) => {
    const device = await client('device');
    device.send(packet);
    await device.expect(PacketType.disconnect);
    const useOf = await limitUses({ broker, engineStats: () => ({}) });
    return [...Object.keys(limits), 'receiveMaximum'].map(name => useOf(`limits.${name}`).hits);
  };
  deepEqual(await hitsAfter({ type: PacketType.pingresp }), [0, 0, 0, 0, 0]);
  deepEqual(await hitsAfter(publish('a', 3000)), [1, 0, 0, 0, 0]);
  deepEqual(await hitsAfter(publish('a/b/c/d')), [1, 1, 0, 0, 0]);
  deepEqual(await hitsAfter(publish('a', 1, 2)), [1, 1, 1, 0, 0]);
  deepEqual(await hitsAfter(publish('a', 1, 0, 3)), [1, 1, 1, 1, 0]);
  equal(broker.metrics.protocolErrors, 5);
});
