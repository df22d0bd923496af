import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import type { Limits } from '@godwit/broker';
import { type ConnectPacket, encodePacket, PacketType } from '@godwit/protocol';
import { VirtualClock } from '@godwit/testkit';
import { type ByteStream, memoryPair } from '@godwit/transport';
import { routingIssues } from '../config/checks/routing-rules.ts';
import { type AuthenticatorConfig, defaultConfig } from '../config/config.ts';
import { ConnectRouter } from './connect-router.ts';

const ignore = { onData() {}, onEnd() {}, onDrain() {}, onClose() {} };
const [listener] = defaultConfig.listeners;

function connect(fields: Partial<ConnectPacket>): Buffer {
  const base = { protocolVersion: 4, cleanStart: true, keepAlive: 0, clientId: 'meter' } as const;
  const packet = { type: PacketType.connect, ...base, ...fields };
  return Buffer.from(encodePacket(packet, packet.protocolVersion)!);
}

function setUp(limits: Partial<Limits> = {}, usernameAsClientId = false) {
  const clock = new VirtualClock();
  const routed: { stream: ByteStream; clientId: string | null }[] = [];
  const authenticators = [{ type: 'certificate' } as AuthenticatorConfig];
  const router = new ConnectRouter({
    clock,
    config: () => ({ limits: { ...defaultConfig.limits, ...limits }, authenticators }),
    entrance: () => (stream, clientId) => routed.push({ stream, clientId }),
  });
  const enter = router.entrance({ ...listener, usernameAsClientId });
  const send = async (chunks: readonly Uint8Array[], origin: object = {}): Promise<ByteStream> => {
    const [client, stream] = memoryPair(clock.defer);
    client.open(ignore);
    enter(Object.assign(stream, origin));
    for (const chunk of chunks) {
      client.write(chunk);
      await clock.settle();
    }
    return client;
  };
  return { clock, router, routed, send, ids: () => routed.map(({ clientId }) => clientId) };
}

test('the router finds the identifier and repeats all input, however it is cut', async () => {
  const levelAt = 8;
  const cases = [
    [connect({ protocolVersion: 3 }), 'meter'],
    [connect({}), 'meter'],
    [connect({}).with(levelAt, 0x84), 'meter'],
    [connect({ protocolVersion: 5, clientId: 'zäh', properties: { receiveMaximum: 3 } }), 'zäh'],
    [connect({ clientId: '' }), null],
    [connect({}).with(levelAt, 9), null],
    [connect({ clientId: 'x'.repeat(100) }), null],
    [Buffer.from('GET / HTTP/1.1'), null],
  ] as const;
  for (const [first, clientId] of cases) {
    const input = Buffer.concat([first, Buffer.from('and more')]);
    for (const chunks of [[input], Array.from(input, byte => Uint8Array.of(byte))]) {
      const { clock, routed, send, ids } = setUp({ connectBytesMax: 64 });
      (await send(chunks)).end();
      await clock.settle();
      deepEqual(ids(), [clientId]);
      const read: unknown[] = [];
      const onEnd = (): unknown => read.push('end');
      routed[0].stream.open({ ...ignore, onData: chunk => read.push(...chunk), onEnd });
      await clock.settle();
      deepEqual(read, [...input, 'end']);
    }
  }
});

test('with usernameAsClientId the router goes by the certificate or the user name', async () => {
  const { send, ids } = setUp({}, true);
  await send([connect({ username: 'ann' })]);
  await send([connect({ username: 'ann' })], { peerCertificate: { commonName: 'pump' } });
  await send([connect({})]);
  deepEqual(ids(), ['ann', 'pump', null]);
  const [issue] = routingIssues({
    listeners: [{ ...listener, usernameAsClientId: true }],
    authenticators: [{ type: 'jwt' } as AuthenticatorConfig],
  });
  match(issue.message, /"jwt"/);
});

test('the router bounds unfinished CONNECTs by bytes, count, address and time', async () => {
  const limits = { totalConnectBytesMax: 64, connectionsMax: 3, connectionsPerAddressMax: 1 };
  const { clock, router, send, ids } = setUp(limits);
  const [oldest, newest] = ['a', 'b'].map(letter => connect({ clientId: letter.repeat(50) }));
  const evicted = await send([oldest.subarray(0, 40)]);
  const kept = await send([newest.subarray(0, 40)]);
  evicted.write(oldest.subarray(40));
  kept.write(newest.subarray(40));
  await clock.settle();
  deepEqual(ids(), ['b'.repeat(50)]);
  for (const remotePort of [1, 2]) await send([], { remoteAddress: '192.0.2.1', remotePort });
  equal(router.counters.arrivalsRefused, 2);
  for (let count = 0; count < 3; count += 1) await send([]);
  await clock.advance(10_000);
  deepEqual(router.counters, { arrivalsTimedOut: 3, arrivalsRefused: 3 });
  await send([connect({})], { remoteAddress: '192.0.2.1', remotePort: 3 });
  equal(ids().at(-1), 'meter');
});
