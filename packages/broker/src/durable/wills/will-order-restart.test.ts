import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType, ReasonCode } from '@godwit/protocol';
import { durableWorld } from '../../testing/durable-world.ts';
import { arrivedAt, textOf } from '../../testing/test-broker.ts';

test('after a restart, QoS 0 does not overtake QoS 0 that was queued behind a will', async () => {
  const slow = { properties: { receiveMaximum: 1 } };
  const first = await durableWorld({}, true);
  await first.lasting(slow, 'state');
  first.broker.publish('state', 'unanswered', { qos: 1 });
  const will = { topic: 'state', payload: Buffer.from('offline'), qos: 1, retain: false } as const;
  const device = await first.connected({ will });
  device.send({ type: PacketType.disconnect, reasonCode: ReasonCode.disconnectWithWillMessage });
  await first.settle();
  first.broker.publish('state', 'older');
  const second = await first.crash();
  const display = await second.lasting(slow);
  second.broker.publish('state', 'newer');
  const texts: string[] = [];
  for (let got = await arrivedAt(display); got.length > 0; got = await arrivedAt(display)) {
    for (const packet of got) {
      assert(packet.type === PacketType.publish);
      texts.push(textOf(packet));
      if (packet.qos > 0)
        display.send({ type: PacketType.puback, packetId: packet.packetId, reasonCode: 0 });
    }
  }
  assert.deepEqual(texts, ['unanswered', 'offline', 'older', 'newer']);
});
