import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType, ReasonCode } from '@godwit/protocol';
import { RawClient } from '@godwit/testkit';
import type { AccessHooks } from '../hooks/hooks.ts';
import { publishOf, subscribe, testBroker } from '../testing/test-broker.ts';

test('an entrance may have its own say about who comes by it and what they may do', async () => {
  const asked: string[] = [];
  const hooks: AccessHooks = {
    authenticate: ({ clientId }) => {
      asked.push(clientId);
      return true;
    },
    authorizePublish: () => true,
    authorizeSubscribe: () => true,
  };
  const { broker, clock, network, connected, settle } = testBroker({ hooks });
  const access: AccessHooks = {
    authenticate: () => ({ reasonCode: ReasonCode.success, username: 'reader' }),
    authorizePublish: () => false,
  };
  const welcome = broker.entrance({ access });
  network.listen('readers', stream => welcome(stream));
  const reader = new RawClient(network.connect('readers'), { clock, version: 5 });
  equal((await reader.connect({ clientId: 'r' })).reasonCode, ReasonCode.success);
  equal(broker.inspector.session('r')?.connection?.username, 'reader');
  await subscribe(reader, 'a');
  reader.send(publishOf('a', 'no', { qos: 1 }));
  await reader.expect({ type: PacketType.puback, reasonCode: ReasonCode.notAuthorized });
  const publisher = await connected({ clientId: 'p' });
  publisher.send(publishOf('a', 'yes'));
  await reader.expect({ type: PacketType.publish, topic: 'a' });
  equal(await broker.reauthorize(), 0);
  await settle();
  deepEqual(asked, ['p']);
});
