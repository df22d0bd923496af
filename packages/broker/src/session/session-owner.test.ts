import { deepEqual, equal, throws } from 'node:assert/strict';
import { suite, test } from 'node:test';
import { type ConnackPacket, PacketType, ReasonCode } from '@godwit/protocol';
import { Broker } from '../broker.ts';
import type { ConnectRequest, Welcome } from '../hooks/hook-types.ts';
import type { BrokerOptions } from '../options/broker-options.ts';
import { type DurableWorld, durableWorld } from '../testing/durable-world.ts';
import { subscribe, type TestBroker, testBroker } from '../testing/test-broker.ts';

/** Lets everybody in, and vouches for whoever gives a password. */
const hooks = {
  authenticate: ({ password }: ConnectRequest): Welcome => {
    return { reasonCode: 0, isAnonymous: password === undefined };
  },
};
const password = Buffer.from('x');
const lasting = { cleanStart: false, properties: { sessionExpiryInterval: 3600 } };

function worldOf(options: BrokerOptions = {}): Promise<DurableWorld> {
  return durableWorld({ hooks, ...options }, true);
}

/** CONNACK for a client of this name, with proof unless it is a mere claim. */
function connack(
  { client }: Pick<TestBroker, 'client'>,
  username: string | undefined,
  { isClaim = false, cleanStart = false } = {},
): Promise<ConnackPacket> {
  const proof = isClaim ? undefined : password;
  return client().connect({ ...lasting, clientId: 'c', username, password: proof, cleanStart });
}

suite('sessions and users', () => {
  test('another user gets neither the session nor its connection, nor ends it', async () => {
    const world = await worldOf();
    const ada = await world.connected({ ...lasting, clientId: 'c', username: 'ada', password });
    await subscribe(ada, 'a');
    for (const cleanStart of [false, true]) {
      const refused = await connack(world, 'eve', { cleanStart });
      equal(refused.reasonCode, ReasonCode.clientIdentifierNotValid);
    }
    equal(world.broker.metrics.connectsRefusedOwner, 2);
    ada.send({ type: PacketType.pingreq });
    await ada.expect(PacketType.pingresp);
    ada.stream.destroy();
    await world.settle();
    equal((await connack(world, 'eve')).reasonCode, ReasonCode.clientIdentifierNotValid);
    equal((await connack(world, 'ada', { isClaim: true })).reasonCode, 0x85, 'a mere claim');
    equal((await connack(world, 'ada')).sessionPresent, true);
  });

  test('a session without a user goes on with the first who proves a name', async () => {
    const world = await worldOf();
    equal((await connack(world, 'ada', { isClaim: true })).sessionPresent, false);
    equal((await connack(world, 'eve', { isClaim: true })).sessionPresent, true);
    equal((await connack(world, 'ada')).sessionPresent, true);
    equal((await connack(world, 'eve')).reasonCode, ReasonCode.clientIdentifierNotValid);
    equal(world.broker.inspector.session('c')?.owner, 'ada');
  });

  test('whose it is outlives the broker', async () => {
    const world = await worldOf();
    equal((await connack(world, 'ádá')).reasonCode, 0);
    const next = await world.crash();
    equal((await connack(next, 'eve')).reasonCode, ReasonCode.clientIdentifierNotValid);
    equal((await connack(next, 'ádá')).sessionPresent, true);
    equal(next.broker.endSession('c'), true);
    equal((await connack(next, 'eve')).reasonCode, 0, 'the owner may free it');
  });

  test('a session is gone with its connection where it does not outlast it', async () => {
    const world = testBroker({ hooks });
    const ada = await world.connected({ clientId: 'c', username: 'ada', password });
    ada.stream.destroy();
    await world.settle();
    equal((await connack(world, 'eve')).reasonCode, 0);
  });

  test('any user may take over where the owner of the broker wants it so', async () => {
    const world = await worldOf({ sessionTakeover: 'any-user' });
    equal((await connack(world, 'ada')).reasonCode, 0);
    equal((await connack(world, 'eve')).sessionPresent, true);
    throws(() => new Broker({ sessionTakeover: 'nobody' as 'any-user' }), /sessionTakeover: exp/);
  });

  test('where nobody is asked, names are mere claims', async () => {
    const world = testBroker();
    const codes = [await connack(world, 'ada'), await connack(world, 'eve')];
    deepEqual(
      codes.map(({ sessionPresent }) => sessionPresent),
      [false, true],
    );
  });
});
