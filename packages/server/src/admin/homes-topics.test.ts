import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import { TestHomes } from '../testing/test-homes.ts';

const options = 'mountPoint = "t/"\n[delivery]\nqueueQos0 = true\n[topics]\ndelayMaxSeconds = 9';
const payload = Uint8Array.of(1);

async function publish(
  client: RawClient,
  topic: string,
  qos: 0 | 1,
  retain = false,
): Promise<void> {
  client.send({ type: PacketType.publish, topic, payload, qos, retain, dup: false, packetId: qos });
  if (qos === 1) assert.ok((await client.expect(PacketType.puback)).reasonCode < 0x80);
}

async function nextTopic(client: RawClient): Promise<string> {
  const { topic, qos, properties } = await client.expect(PacketType.publish);
  assert.deepEqual([qos, properties?.subscriptionIdentifiers], [0, undefined]);
  return topic;
}

test('retained, shared, will and delayed messages cross homes below a mount point', async () => {
  await using homes = await TestHomes.start(options);
  const clientId = homes.keyAt(0);
  const sender = await homes.open(clientId);
  await sender.connect({ clientId, will: { topic: 'a/will', payload, qos: 1, retain: false } });
  const kept = homes.keyAt(2, 't/a/').slice(2);
  await publish(sender, kept, 1, true);
  const reader = await homes.connect(homes.keyAt(1), 'a/#');
  assert.equal(await nextTopic(reader), kept);
  const worker = await homes.connect(homes.keyAt(2), '$share/g/jobs');
  await publish(sender, 'jobs', 1);
  assert.equal(await nextTopic(worker), 'jobs');
  const delayed = Array.from({ length: 12 }, (_, at) => `a/${at}`);
  for (const topic of delayed) await publish(sender, `$delayed/1/${topic}`, 1);
  for (const topic of delayed) assert.equal(await nextTopic(reader), topic);
  sender.send({ type: PacketType.disconnect, reasonCode: 4 });
  assert.equal(await nextTopic(reader), 'a/will');
});

test('QoS 0 from another home is queued, and survives a restart', async () => {
  await using homes = await TestHomes.start(options);
  const clientId = homes.keyAt(1);
  const resume = async (): Promise<RawClient> => {
    const client = await homes.open(clientId);
    await client.connect({
      clientId,
      cleanStart: false,
      properties: { sessionExpiryInterval: 600 },
    });
    return client;
  };
  const restart = async (): Promise<void> => {
    await homes.stop(1);
    await homes.start(1);
    await homes.linked();
  };
  const away = await resume();
  const flags = { qos: 0, noLocal: false, retainAsPublished: false, retainHandling: 0 } as const;
  away.send({
    type: PacketType.subscribe,
    packetId: 1,
    subscriptions: [{ filter: '+', ...flags }],
  });
  await away.expect(PacketType.suback);
  await restart();
  const witness = await homes.connect(homes.keyAt(1, 'witness'), '+');
  const sender = await homes.connect(homes.keyAt(2));
  for (const qos of [0, 1] as const) {
    await publish(sender, `qos${qos}`, qos);
    await nextTopic(witness);
  }
  await restart();
  const back = await resume();
  assert.deepEqual([await nextTopic(back), await nextTopic(back)], ['qos0', 'qos1']);
});
