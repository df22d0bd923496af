import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { publishOf, testBroker } from '../testing/test-broker.ts';

const { connack, connect, disconnect, pingreq, pingresp, puback } = PacketType;

suite('a stalled broker', () => {
  test('keeps a client whose ping was waiting, and later drops a silent one', async () => {
    const { connected, clock } = testBroker();
    const [alive, dead] = [await connected({ keepAlive: 10 }), await connected({ keepAlive: 10 })];
    await clock.advance(10_000);
    alive.send({ type: pingreq });
    clock.stall(600_000);
    await alive.expect(pingresp);
    await clock.advance(7_000);
    await dead.expect({ type: disconnect, reasonCode: 0x8d });
    await alive.expectNothing();
  });

  test('accepts a CONNECT that was waiting', async () => {
    const { client, clock } = testBroker();
    await clock.settle();
    const device = client();
    await clock.settle();
    device.send({
      type: connect,
      protocolVersion: 5,
      cleanStart: true,
      keepAlive: 0,
      clientId: 'a',
    });
    clock.stall(60_000);
    await device.expect({ type: connack, reasonCode: 0 });
  });

  test('still drops silent clients when every timer is late', async () => {
    const { connected, clock, broker } = testBroker();
    await connected({ keepAlive: 2 });
    for (let turn = 0; turn < 8; turn += 1) clock.stall(2_000);
    assert.equal(broker.metrics.keepAliveTimeouts, 1);
  });

  test('blames neither a slow hook nor the client that waits for it', async () => {
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const { connected, clock } = testBroker({ hooks: { authorizePublish: () => promise } });
    const client = await connected({ keepAlive: 1 });
    client.send(publishOf('t', '', { qos: 1 }));
    await clock.advance(10_000);
    clock.stall(60_000);
    resolve(true);
    await client.expect({ type: puback, reasonCode: 0x10 });
  });
});
