import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType, ReasonCode } from '@godwit/protocol';
import { banMatcher } from '../admission/bans.ts';
import { testBroker } from '../testing/test-broker.ts';

test('banAll disconnects the clients of every ban that fits the limit', async () => {
  const { broker, connected } = testBroker({ limits: { bansMax: 2 } });
  const banned = [
    await connected({ clientId: 'a' }),
    await connected({ clientId: 'b', username: 'u' }),
  ];
  const spared = await connected({ clientId: 'c' });
  const bans = [
    { kind: 'clientId', value: 'a' },
    { kind: 'username', value: 'u' },
    { kind: 'clientId', value: 'c' },
  ] as const;
  assert.throws(() => broker.banAll(bans), /2 bans already/);
  for (const client of banned) {
    await client.expect({
      type: PacketType.disconnect,
      reasonCode: ReasonCode.administrativeAction,
    });
  }
  await spared.expectNothing();
  assert.equal(broker.bans.length, 2);
});

test('an address ban matches by bits, not by text', () => {
  const addresses = ['10.1.2.3', '10.1.2.30', '10.1.3.1', '10.11.2.3', '11.0.0.1', '::1'];
  const client = { clientId: '', username: undefined, protocolVersion: 5, remotePort: 0 } as const;
  const counts = [
    '10.1.2.3',
    '10.1.2.9/24',
    '10.1.2.0/23',
    '10.1.0.0/16',
    '10.0.0.0/7',
    '::/0',
  ].map(value => {
    const matches = banMatcher({ kind: 'address', value });
    return addresses.filter(remoteAddress => matches({ ...client, remoteAddress })).length;
  });
  assert.deepEqual(counts, [1, 2, 3, 3, 5, 1]);
});
