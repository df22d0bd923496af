/** A mount point with a variable keeps each tenant inside its own topics. */
import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType, ReasonCode } from '@godwit/protocol';
import { RawClient } from '@godwit/testkit';
import { published, textsAt } from '../testing/mesh-clients.ts';
import { subscribe, testBroker } from '../testing/test-broker.ts';

const variable = `\${tenant}`;
const will = { topic: 'state', payload: Buffer.from('gone'), qos: 0, retain: false } as const;

function tenants(tenant: unknown) {
  const attributes = { tenant };
  const world = testBroker({
    hooks: { authenticate: () => ({ reasonCode: 0, identity: { attributes } }) },
  });
  world.network.listen('mounted', world.broker.entrance({ mountPoint: `t/${variable}/` }));
  const join = async () => {
    const client = new RawClient(world.network.connect('mounted'), { clock: world.clock });
    const properties = { sessionExpiryInterval: 60 };
    const connack = await client.connect({ clientId: 'lamp', cleanStart: false, properties, will });
    return { client, ...connack };
  };
  return { ...world, attributes, join };
}

test('a client is refused unless its value is one plain level', async () => {
  for (const tenant of [undefined, 7, '', 'a/b', '+', '#', '$SYS', 'a\n', 'a'.repeat(65_535)])
    equal((await tenants(tenant).join()).reasonCode, ReasonCode.notAuthorized);
});

test('a mount point is a plain prefix, and a variable is a whole level', () => {
  const { broker } = testBroker();
  for (const mountPoint of ['+/', '$SYS/', variable, `a${variable}/`])
    throws(() => broker.entrance({ mountPoint }), /mountPoint/);
});

for (const filter of ['#', '$share/g/#']) {
  test(`${filter} gives a tenant only its own messages, without the prefix`, async () => {
    const { broker, join } = tenants('ä');
    const { client } = await join();
    await subscribe(client, filter);
    const properties = { contentType: 'text/plain', messageExpiryInterval: 60 };
    for (const topic of ['x', 't/äb/x', 't/ä', 't/ä/', 't/ä/x'])
      broker.publish(topic, topic, { properties });
    await client.expect({ type: PacketType.publish, topic: 'x', properties });
    client.send({ type: PacketType.unsubscribe, packetId: 1, filters: [filter] });
    await client.expect({ type: PacketType.unsuback, reasonCodes: [0] });
  });
}

test("a tenant's messages and will get the prefix", async () => {
  const { connected, join } = tenants('a');
  const monitor = await connected();
  await subscribe(monitor, 't/a/state');
  const { client } = await join();
  await published(client, 'state', 'here');
  client.stream.destroy();
  deepEqual(await textsAt(monitor), ['here', 'gone']);
});

test('a client that changes its tenant loses its connection, its will and its session', async () => {
  const { broker, attributes, connected, join, settle } = tenants('a');
  const reauthorized = async () => (await Promise.all([broker.reauthorize(), settle()]))[0];
  await subscribe((await join()).client, 'x');
  equal((await join()).sessionPresent, true);
  const monitor = await connected();
  await subscribe(monitor, '#');
  equal(await reauthorized(), 0);
  attributes.tenant = 'b';
  equal(await reauthorized(), 1);
  equal((await join()).sessionPresent, false);
  deepEqual(await textsAt(monitor), []);
});
