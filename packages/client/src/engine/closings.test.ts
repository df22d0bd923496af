/** The client gives up only a message that may itself be the reason why its connections end. */
import { deepEqual, equal } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { triesBeforeIsolation, triesMax } from '../limits.ts';
import { persistent } from '../testing/receiving-client.ts';
import { answering, ScriptedNetwork, steady } from '../testing/scripted-network.ts';
import { outcome } from '../testing/scripted-server.ts';

async function connected(t: TestContext) {
  const network = new ScriptedNetwork();
  network.script = answering({ sessionPresent: true });
  const client = network.client(t, persistent);
  await network.clock.settle();
  const close = async (times: number, reasonCode = 0x80): Promise<void> => {
    for (let n = 0; n < times; n += 1) {
      await network.clock.settle();
      network.last.send({ type: PacketType.disconnect, reasonCode });
      await network.clock.advance(steady.maxMs);
    }
  };
  return { network, client, close };
}

for (const [title, isReceived, reasonCode, isKept] of [
  ['never answers it', false, 0x80, false],
  ['sends PUBREC at the last try', true, 0x80, true],
  ['is busy', false, 0x89, true],
  ['shuts down', false, 0x8b, true],
] as const) {
  test(`a message is ${isKept ? 'kept' : 'given up'} if a server that keeps closing ${title}`, async t => {
    const { network, client, close } = await connected(t);
    const result = outcome(client.publish('a', 'x', { qos: 2 }));
    await close(triesMax - 1, reasonCode);
    if (isReceived) network.last.send({ type: PacketType.pubrec, packetId: 1, reasonCode: 0 });
    await close(1, reasonCode);
    const resent = network.last.got(isReceived ? PacketType.pubrel : PacketType.publish);
    const hasFailed = (await Promise.race([result, network.clock.settle()])) instanceof Error;
    deepEqual([resent.length, hasFailed], [Number(isKept), !isKept]);
  });
}

test('suspected messages are sent one at a time, and later ones together again', async t => {
  const { network, client, close } = await connected(t);
  const publishTwo = (): void => {
    for (const text of 'xy') void outcome(client.publish('a', text, { qos: 1 }));
  };
  publishTwo();
  await close(triesBeforeIsolation);
  publishTwo();
  for (const packetId of [1, 2]) {
    equal(network.last.got(PacketType.publish).length, packetId);
    network.last.send({ type: PacketType.puback, packetId, reasonCode: 0 });
    await network.clock.settle();
  }
  equal(network.last.got(PacketType.publish).length, 4);
});

for (const qos of [0, 1] as const) {
  test(`a QoS ${qos} message waits until a suspected SUBSCRIBE is answered`, async t => {
    const { network, client, close } = await connected(t);
    void outcome(client.subscribe('a'));
    await close(triesBeforeIsolation);
    void outcome(client.publish('a', 'x', { qos }));
    await network.clock.settle();
    equal(network.last.got(PacketType.publish).length, 0);
    const [{ packetId }] = network.last.got(PacketType.subscribe);
    network.last.send({ type: PacketType.suback, packetId, reasonCodes: [0] });
    await network.clock.settle();
    equal(network.last.got(PacketType.publish).length, 1);
  });
}
