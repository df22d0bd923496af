/** One message meets a crash after each step of its way. See docs/internals/stored-messages.md. */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import { durableWorld } from '../testing/durable-world.ts';
import { arrivedAt, publishOf } from '../testing/test-broker.ts';

const { publish, puback, pubrec, pubrel, pubcomp } = PacketType;

async function got(client: RawClient): Promise<string[]> {
  return (await arrivedAt(client)).map(packet => {
    if (packet.type === pubrel) return `PUBREL ${packet.packetId}`;
    if (packet.type !== publish) return `packet ${packet.type}`;
    return `PUBLISH ${packet.packetId}${packet.dup ? ' DUP' : ''}`;
  });
}

// A step is a sync, or the subscriber's answer. The first sync stores the entry.
for (const [qos, after, steps, next, nextAfterResend] of [
  [1, 'the publisher has sent PUBLISH', [], [], ['PUBLISH 1']],
  [1, 'the entry is durable', ['sync'], ['PUBLISH 1'], ['PUBLISH 2']],
  [1, 'the mark has the send', ['sync', 'sync'], ['PUBLISH 1 DUP']],
  [1, "the subscriber's PUBACK", ['sync', 'sync', puback], ['PUBLISH 1 DUP']],
  [1, 'the mark has the PUBACK', ['sync', puback, 'sync'], []],
  [2, 'the publisher has sent PUBLISH', [], [], ['PUBLISH 1']],
  [2, 'the entry is durable', ['sync'], ['PUBLISH 1'], []],
  [2, "the subscriber's PUBREC", ['sync', 'sync', pubrec], ['PUBLISH 1 DUP']],
  [2, 'PUBREL to the subscriber', ['sync', pubrec, 'sync'], ['PUBREL 1']],
  [2, "the subscriber's PUBCOMP", ['sync', pubrec, 'sync', pubcomp], ['PUBREL 1']],
  [2, 'the mark has the PUBCOMP', ['sync', pubrec, 'sync', pubcomp, 'sync'], []],
] as const) {
  test(`QoS ${qos}: a crash after ${after}`, async () => {
    const first = await durableWorld();
    const subscriber = await first.lasting({}, 't');
    const publisher = await first.lasting({ clientId: 'publisher' });
    await first.sync();
    publisher.send(publishOf('t', 'x', { qos, packetId: 9 }));
    for (const step of steps) {
      if (step === 'sync') await first.sync();
      else subscriber.send({ type: step, packetId: 1, reasonCode: 0 });
    }
    const second = await first.crash();
    const back = await second.lasting();
    deepEqual(await got(back), next);
    if (nextAfterResend === undefined) return;
    const again = await second.lasting({ clientId: 'publisher' });
    again.send(publishOf('t', 'x', { qos, packetId: 9, dup: true }));
    await second.sync();
    await again.expect({ type: qos === 1 ? puback : pubrec, packetId: 9 });
    deepEqual(await got(back), nextAfterResend);
  });
}

for (const [qos, early] of [
  [1, ['PUBLISH 1']],
  [2, []],
] as const) {
  test(`QoS ${qos}: a crash before the autosave`, async () => {
    const first = await durableWorld({ ack: 'memory' });
    const subscriber = await first.lasting({}, 't');
    Object.assign(first.engine.accepts, { autosaves: true });
    const publisher = await first.connected();
    publisher.send(publishOf('t', 'x', { qos }));
    await publisher.expect(qos === 1 ? puback : pubrec);
    deepEqual(await got(subscriber), early);
    deepEqual(await got(await (await first.crash()).lasting()), []);
  });
}
