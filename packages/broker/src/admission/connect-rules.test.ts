import { deepEqual, equal, match } from 'node:assert/strict';
import { suite, test } from 'node:test';
import { type ConnackPacket, type ConnectPacket, PacketType } from '@godwit/protocol';
import { RawClient } from '@godwit/testkit';
import type { ConnectAttempt } from '../hooks/hook-types.ts';
import type { Hooks } from '../hooks/hooks.ts';
import { arrivedAt, publishOf, subscribe, testBroker } from '../testing/test-broker.ts';
import type { EntranceOptions } from './entrance.ts';

function connectBy(
  options: EntranceOptions,
  connect: Partial<ConnectPacket>,
  hooks: Hooks = {},
): Promise<ConnackPacket> {
  const { broker, network, clock } = testBroker({ hooks });
  network.listen('side', broker.entrance(options));
  return new RawClient(network.connect('side'), { clock, version: 5 }).connect(connect);
}

suite('rules of a listener', () => {
  test('each rule refuses with its reason code', async () => {
    const cases: [EntranceOptions, string, number][] = [
      [{ protocolVersions: [3, 4] }, 'a', 0x84],
      [{ protocolVersions: [5] }, 'a', 0],
      [{ allowEmptyClientId: false }, '', 0x85],
      [{ requiredClientIdPrefix: 'x-' }, 'a', 0x87],
      [{ requiredClientIdPrefix: 'x-' }, '', 0x87],
      [{ requiredClientIdPrefix: 'x-' }, 'x-a', 0],
      [{ usernameAsClientId: true }, 'a', 0x87],
    ];
    for (const [rules, clientId, code] of cases) {
      equal((await connectBy(rules, { clientId })).reasonCode, code, JSON.stringify(rules));
    }
  });

  test('assigned identifiers start with the prefix', async () => {
    const { properties } = await connectBy({ assignedClientIdPrefix: 'auto-' }, { clientId: '' });
    match(properties?.assignedClientIdentifier ?? '', /^auto-[\da-f]{32}$/);
  });

  test('the proved name becomes the identifier, and hooks see the listener', async () => {
    const seen: unknown[] = [];
    await connectBy(
      { name: 'side', usernameAsClientId: true },
      { username: 'claimed' },
      {
        authenticate: () => ({ reasonCode: 0, username: 'ada' }),
        onConnect: ({ clientId, listener }) => void seen.push(clientId, listener),
      },
    );
    deepEqual(seen, ['ada', 'side']);
  });

  test('a payload above payloadBytesMax is dropped, and its client stays', async () => {
    const client = await testBroker({ limits: { payloadBytesMax: 3 } }).connected();
    await subscribe(client, 't');
    client.send(publishOf('t', 'four'));
    client.send(publishOf('t', 'four', { qos: 1 }));
    await client.expect({ type: PacketType.puback, reasonCode: 0x97 });
    client.send(publishOf('t', 'one'));
    equal((await arrivedAt(client)).length, 1);
  });

  test('authenticate can see that its client has hung up', async () => {
    const asked = Promise.withResolvers<ConnectAttempt | undefined>();
    const authenticate: Hooks['authenticate'] = (_, attempt) => {
      asked.resolve(attempt);
      return new Promise(() => {});
    };
    const { network, clock, settle } = testBroker({ hooks: { authenticate } });
    const stream = network.connect('broker');
    new RawClient(stream, { clock, version: 5 }).send({
      type: PacketType.connect,
      protocolVersion: 5,
      clientId: 'a',
      cleanStart: true,
      keepAlive: 0,
    });
    await settle();
    const attempt = await asked.promise;
    equal(attempt?.isAbandoned(), false);
    stream.end();
    await settle();
    equal(attempt?.isAbandoned(), true);
  });
});
