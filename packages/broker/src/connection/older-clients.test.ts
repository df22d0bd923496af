import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { bytes } from '@godwit/testkit';
import { durableWorld } from '../testing/durable-world.ts';
import { publishOf, subscribe, testBroker } from '../testing/test-broker.ts';

const { connack, disconnect, puback, publish, pubrec } = PacketType;

suite('older clients', () => {
  for (const qos of [1, 2] as const) {
    test(`a 3.1.1 backlog of QoS ${qos} is read as fast as the disk takes it`, async () => {
      const world = await durableWorld({ limits: { receiveMaximum: 10 } });
      (await world.lasting({}, 't')).send({ type: disconnect, reasonCode: 0 });
      const device = await world.connected({ protocolVersion: 4, keepAlive: 1 });
      const ids = Array.from({ length: 50 }, (_, i) => i + 1);
      for (const packetId of ids) device.send(publishOf('t', '', { qos, packetId }));
      await world.clock.advance(20_000);
      assert.equal(world.broker.metrics.messagesReceived, 11);
      await device.expectNothing();
      for (let round = 0; round < 5; round += 1) await world.sync();
      for (const packetId of ids)
        await device.expect({ type: qos === 1 ? puback : pubrec, packetId });
    });
  }

  test('a stored session cannot leave more QoS 2 messages unreleased than its mark holds', async () => {
    const errors: string[] = [];
    const hooks = { onProtocolError: (_: unknown, __: number, text: string) => errors.push(text) };
    const world = await durableWorld({ hooks, limits: { inflightMax: 4096 } }, true);
    (await world.lasting({}, 't')).send({ type: disconnect, reasonCode: 0 });
    const device = await world.lasting({ clientId: 'device', protocolVersion: 4 });
    for (let packetId = 1; packetId <= 8_000; packetId += 1) {
      device.send(publishOf('t', '', { qos: 2, packetId }));
    }
    await world.settle();
    assert.match(errors.join(), /7924 QoS 2 messages wait for PUBREL/);
  });

  for (const [level, connect] of [
    ['0x84', bytes`10 0d 00 04 4d 51 54 54 84 02 00 00 00 01 62`],
    ['0x83', bytes`10 0f 00 06 4d 51 49 73 64 70 83 02 00 00 00 01 62`],
  ] as const) {
    test(`a bridge of level ${level} gets no echo, and RETAIN is kept`, async () => {
      const { client, connected } = testBroker();
      const other = await connected();
      const bridge = client(4);
      bridge.send(connect);
      await bridge.expect({ type: connack, reasonCode: 0 });
      await subscribe(bridge, '#');
      bridge.send(publishOf('own', 'x'));
      await bridge.expectNothing();
      other.send(publishOf('other', 'x', { retain: true }));
      await bridge.expect({ type: publish, topic: 'other', retain: true });
    });
  }

  test('a padded Remaining Length is accepted and forwarded in its shortest form', async () => {
    const { connected, broker } = testBroker();
    const client = await connected({ protocolVersion: 4 });
    await subscribe(client, 't');
    const { bytesSent } = broker.metrics;
    const padded = bytes`30 84 80 80 00 00 01 74 78`;
    client.send(padded);
    for (const byte of padded) client.send(Uint8Array.of(byte));
    await client.expect({ type: publish, topic: 't' });
    await client.expect({ type: publish, topic: 't' });
    assert.equal(broker.metrics.bytesSent - bytesSent, 12);
  });

  test('[MQTT-1.5.5-1] a padded CONNECT is refused in 5.0', async () => {
    const { client, settle } = testBroker();
    await settle();
    const device = client();
    device.send(bytes`10 8e 00 00 04 4d 51 54 54 05 02 00 00 00 00 01 62`);
    await device.expect({ type: connack, reasonCode: 0x81 });
  });

  test('3.1 ignores Will QoS and Will Retain when there is no will', async () => {
    const { client, settle } = testBroker();
    await settle();
    const device = client(3);
    device.send(bytes`10 0f 00 06 4d 51 49 73 64 70 03 2a 00 00 00 01 62`);
    await device.expect({ type: connack, reasonCode: 0 });
  });

  test('close with notify: false delivers pending messages and sends no DISCONNECT', async () => {
    const { connected, broker } = testBroker();
    const client = await connected();
    await subscribe(client, 't');
    broker.publish('t', 'last');
    void broker.close({ notify: false });
    await client.expect(publish);
    await client.expectClosed();
  });
});
