import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { type Packet, PacketType } from '@godwit/protocol';
import { bytes } from '@godwit/testkit';
import type { ByteStream, StreamHandlers } from '@godwit/transport';
import type { DisconnectInfo } from '../hooks/hook-types.ts';
import { testBroker } from '../testing/test-broker.ts';

const { connect, disconnect } = PacketType;

const connectPacket: Packet = {
  type: connect,
  protocolVersion: 5,
  cleanStart: true,
  keepAlive: 0,
  clientId: 'a',
};

suite('the end of a connection', () => {
  test('a client that does not take our last words is cut after closeGraceMs', async () => {
    const { connected, clock, broker, settle } = testBroker({ limits: { closeGraceMs: 3_000 } });
    const client = await connected();
    client.stream.pause();
    client.send(connectPacket);
    await settle();
    assert.equal(broker.metrics.connectionsOpen, 1);
    await clock.advance(4_000);
    assert.equal(broker.metrics.connectionsOpen, 0);
  });

  test('[MQTT-3.14.4-2] after its DISCONNECT a client need not close: we do', async () => {
    const { connected } = testBroker();
    const client = await connected();
    client.send({ type: disconnect, reasonCode: 0 });
    await client.expectClosed();
  });

  test('onDisconnect says who went and why, once each', async () => {
    const gone: [string, DisconnectInfo][] = [];
    const { connected, clock, settle, client } = testBroker({
      hooks: { onDisconnect: ({ clientId }, info) => void gone.push([clientId, info]) },
    });
    const goodbye = await connected({ clientId: 'goodbye' });
    goodbye.send({ type: disconnect, reasonCode: 0 });
    const reason = await connected({ clientId: 'reason' });
    reason.send({ type: disconnect, reasonCode: 4 });
    const cut = await connected({ clientId: 'cut' });
    cut.stream.destroy();
    const halfClosed = await connected({ clientId: 'half-closed' });
    halfClosed.stream.end();
    const fault = await connected({ clientId: 'fault' });
    fault.send(bytes`c1 00`);
    client().stream.destroy();
    await clock.advance(60_000);
    await settle();
    assert.deepEqual(gone, [
      ['goodbye', { reasonCode: 0, byClient: true }],
      ['reason', { reasonCode: 4, byClient: true }],
      ['cut', { reasonCode: 0x80, byClient: false }],
      ['half-closed', { reasonCode: 0x80, byClient: false }],
      ['fault', { reasonCode: 0x81, byClient: false }],
    ]);
  });

  test('an onDisconnect that throws is reported, and the connection ends all the same', async () => {
    const faults: string[] = [];
    const { connected, broker, settle, clock } = testBroker({
      hooks: {
        onDisconnect() {
          throw new Error('from the hook');
        },
        onProtocolError: (_, reasonCode, message) => void faults.push(`${reasonCode} ${message}`),
      },
    });
    const cut = await connected();
    cut.stream.destroy();
    const goodbye = await connected();
    goodbye.send({ type: disconnect, reasonCode: 0 });
    await goodbye.expectClosed();
    const silent = await connected({ keepAlive: 1 });
    await clock.advance(4_000);
    await silent.expect({ type: disconnect, reasonCode: 0x8d });
    await settle();
    assert.deepEqual(faults, Array(3).fill('131 Error: from the hook'));
    assert.equal(broker.metrics.connectionsOpen, 0);
    assert.equal(broker.metrics.sessions, 0);
  });

  test('a stream that is gone before it is opened leaves nothing', async () => {
    const { broker, settle } = testBroker();
    await settle();
    const stream = {
      kind: 'gone',
      remoteAddress: '',
      remotePort: 0,
      bufferedBytes: 0,
      open: (handlers: StreamHandlers) => handlers.onClose(null),
    } as ByteStream;
    broker.accept(stream);
    assert.equal(broker.metrics.connectionsOpen, 0);
    await broker.close();
  });

  test('connections beyond connectionsMax are closed unanswered', async () => {
    const { client, connected, broker } = testBroker({ limits: { connectionsMax: 2 } });
    const [first] = [await connected(), await connected()];
    const third = client();
    await third.expectClosed();
    assert.equal(broker.metrics.connectionsRefused, 1);
    first.send({ type: disconnect, reasonCode: 0 });
    await first.expectClosed();
    await connected();
  });
});
