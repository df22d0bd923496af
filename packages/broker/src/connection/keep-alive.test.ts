import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { bytes, type RawClient } from '@godwit/testkit';
import { subscribe, testBroker } from '../testing/test-broker.ts';

const { disconnect, pingreq, pingresp, publish } = PacketType;

interface TimedClient {
  readonly client: RawClient;
  readonly clock: ReturnType<typeof testBroker>['clock'];
  readonly broker: ReturnType<typeof testBroker>['broker'];
}

suite('keep alive', () => {
  const keepAliveOf = async (seconds: number, extra = {}): Promise<TimedClient> => {
    const { connected, clock, broker } = testBroker(extra);
    return { client: await connected({ keepAlive: seconds }), clock, broker };
  };

  test('[MQTT-3.1.2-22] [MQTT-3.12.4-1] pings in time keep a client', async () => {
    const { client, clock } = await keepAliveOf(10);
    for (let count = 0; count < 30; count += 1) {
      await clock.advance(14_900);
      client.send({ type: pingreq });
      await client.expect(pingresp);
    }
  });

  test('[MQTT-3.1.2-22] silence for 1.5 times the interval: 0x8D, not before, and soon after', async () => {
    const { client, clock, broker } = await keepAliveOf(10);
    await clock.advance(15_000);
    await client.expectNothing();
    await clock.advance(2_000);
    await client.expect({ type: disconnect, reasonCode: 0x8d });
    await client.expectClosed();
    assert.equal(broker.metrics.keepAliveTimeouts, 1);
  });

  test('[MQTT-3.1.2-24] in 3.1.1: the end without a word', async () => {
    const { connected, clock } = testBroker();
    const client = await connected({ keepAlive: 1, protocolVersion: 4 });
    await clock.advance(4_000);
    await client.expectClosed();
  });

  test('[MQTT-3.1.2-22] a slow upload keeps a client alive until its bytes stop', async () => {
    const { client, clock, broker } = await keepAliveOf(2);
    client.send(bytes`30 ff ff 7f`);
    for (let count = 0; count < 20; count += 1) {
      await clock.advance(1_000);
      client.send(bytes`00`);
    }
    await client.expectNothing();
    await clock.advance(4_000);
    await client.expect({ type: disconnect, reasonCode: 0x8d });
    assert.equal(broker.metrics.keepAliveTimeouts, 1);
  });

  test('0 turns it off', async () => {
    const { client, clock } = await keepAliveOf(0);
    await clock.advance(1_000_000);
    await client.expectNothing();
  });

  test('messages to the client are no sign of life of its own', async () => {
    const { client, clock, broker } = await keepAliveOf(2);
    await subscribe(client, 't', { qos: 0 });
    for (let second = 0; second < 3; second += 1) {
      broker.publish('t', '');
      await client.expect(publish);
      await clock.advance(1_000);
    }
    await clock.advance(1_000);
    await client.expect({ type: disconnect, reasonCode: 0x8d });
  });
});
