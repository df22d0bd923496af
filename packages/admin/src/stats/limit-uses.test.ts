import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { Broker } from '@godwit/broker';
import { type Packet, PacketType, type QoS } from '@godwit/protocol';
import { Fixture } from '@godwit/testkit/fixture';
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

test('a refusal for memory is a hit only of the budget', async t => {
  const broker = new Fixture(t).own(new Broker({ limits: { memoryBudgetBytes: 2 ** 26 } }));
  for (let n = 0; broker.metrics.retainedRefused === 0; n += 1)
    broker.publish(`a/${n}`, new Uint8Array(100_000), { retain: true });
  const useOf = await limitUses({ broker, engineStats: () => ({}) });
  const hits = ['memoryBudgetBytes', 'retainedBytesMax'].map(name => useOf(`limits.${name}`).hits);
  deepEqual(hits, [1, 0]);
});
