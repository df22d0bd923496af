/** The last messages in the API: on three homes, with tenants, and who may read them. */
import { deepEqual, equal } from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import { checkedFetch } from '@godwit/testkit/internal';
import type { Json } from '../testing/call-api.ts';
import { ServerSite } from '../testing/server-site.ts';
import { TestHomes } from '../testing/test-homes.ts';

const password = 'a password that is long and random';

async function publish(client: RawClient, topic: string, text: string) {
  const flags = { qos: 1, retain: false, dup: false, packetId: 1 } as const;
  client.send({ type: PacketType.publish, topic, payload: Buffer.from(text), ...flags });
  await client.expect(PacketType.puback);
}

test('each tenant’s client has its own last messages, and they go with the tenant', async () => {
  await using homes = await TestHomes.start(`mountPoint = "t/\${tenant}/"\n`);
  const [box, other] = [homes.keyAt(1), homes.keyAt(2)];
  for (const tenant of ['north', 'south']) {
    const user = { name: tenant, password, isRandom: true, attributes: { tenant } };
    await homes.call('POST', '/users', user);
    for (const clientId of [box, other]) {
      const client = await homes.open(clientId);
      await client.connect({ clientId, username: tenant, password: Buffer.from(password) });
      await publish(client, clientId === box ? 'log' : 'door', tenant);
      await homes.call('DELETE', `/clients/${clientId}?mountPoint=t/${tenant}/`);
    }
  }
  const lines = async (query: string) =>
    (await homes.get(`/last-messages?${query}`)).items
      .map((one: Json) => `${one.home} ${one.topic} ${atob(one.previewBase64)}`)
      .sort();
  const north = ['1 t/north/log north', '2 t/north/door north'];
  const south = ['1 t/south/log south', '2 t/south/door south'];
  deepEqual(await lines(`clientId=${box}&mountPoint=t/north/`), [north[0]]);
  deepEqual(await lines(`clientId=${box}&mountPoint=`), []);
  deepEqual(await lines(`clientId=${box}`), [north[0], south[0]]);
  deepEqual(await lines('mountPoint=t/south/'), south);
  deepEqual(await lines('search=t/%2B/door'), [north[1], south[1]]);
  deepEqual(await lines('limit=1'), [south[1]]);
  equal((await homes.call('DELETE', '/tenants?mountPoint=t/north/'))[0], 200);
  deepEqual(await lines(''), south);
});

test('a tenant’s removal also drops the commands that a backend has sent to it', async () => {
  await using site = new ServerSite();
  const listeners = '[[listeners]]\nport = 0\n[[listeners]]\nport = 0\nmountPoint = "north/"';
  const server = await site.startServer(`admin.port = 0\n${listeners}`);
  await publish(await site.connectRaw(server, { clientId: 'backend' }), 'north/command', 'open');
  await publish(await site.connectRaw(server, { clientId: 'other' }), 'northern', 'stays');
  await checkedFetch(`${server.adminUrl}/api/v1/tenants?mountPoint=north/`, { method: 'DELETE' });
  const { items }: Json = await (
    await checkedFetch(`${server.adminUrl}/api/v1/last-messages`)
  ).json();
  deepEqual(
    items.map((one: Json) => one.topic),
    ['northern'],
  );
});

test('only a caller who may subscribe to all topics reads last messages', async () => {
  await using site = new ServerSite();
  const callers = [
    ['reader', 'scopes = ["read"]', 200],
    ['customer', 'scopes = ["read"]\nmountPoint = "north/"', 403],
    ['others', 'scopes = ["metrics", "write", "access"]', 403],
  ] as const;
  const tokens = callers.map(
    ([name, rights]) =>
      `[[admin.tokens]]\nname = "${name}"\nsha256 = "${createHash('sha256').update(name).digest('hex')}"\n${rights}\n`,
  );
  const listener = '[[listeners]]\nport = 0\nmountPoint = "north/"\n';
  const { adminUrl } = await site.startServer(`[admin]\nport = 0\n${listener}${tokens.join('')}`);
  for (const [name, , status] of callers) {
    const headers = { authorization: `Bearer ${name}` };
    const answer = await checkedFetch(`${adminUrl}/api/v1/last-messages`, { headers });
    equal(answer.status, status, name);
  }
});

for (const [admin, count] of [
  ['admin.port = 0', 1],
  ['admin.port = 0\nadmin.lastMessagesBytesMax = 0', 0],
  ['', 0],
])
  test(`a broker with ${JSON.stringify(admin)} keeps ${count} of one message`, async () => {
    await using site = new ServerSite();
    const server = await site.startServer(`${admin}\n[[listeners]]\nport = 0`);
    await publish(await site.connectRaw(server), 'a', 'b');
    equal([...server.broker.lastMessages.values()].length, count);
  });
