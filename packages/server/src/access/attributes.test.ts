/** Attributes of clients, from CONNECT and the API to rules, searches and the next start. */
import { deepEqual, equal } from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { PacketType, ReasonCode } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import type { Server } from '../server.ts';
import { callApi, type Json } from '../testing/call-api.ts';
import { ServerSite } from '../testing/server-site.ts';
import { attributesOf } from './attributes-of.ts';

const rules = `
[[rules]]
allow = "publish"
topics = "gold/\${site}"
attributes = { tier = "gold" }
`;

const configuration = (folder: string): string => `
[admin]
port = 0
[log]
level = "silent"
[acl]
file = ${JSON.stringify(join(folder, 'acl.toml'))}
[storage]
dataDir = ${JSON.stringify(join(folder, 'data'))}
[[listeners]]
port = 0
[[attributes]]
name = "site"
from = "userProperty"
key = "location"
indexed = true
[[attributes]]
name = "tier"
from = "userProperty"
`;

function connect(site: ServerSite, server: Server, username: string): Promise<RawClient> {
  const userProperties = [
    ['location', 'north'],
    ['tier', 'gold'],
  ] as const;
  const properties = { sessionExpiryInterval: 600, userProperties };
  return site.connectRaw(server, { clientId: 'c', username, cleanStart: false, properties });
}

async function publish(client: RawClient, topic: string): Promise<number> {
  const payload = new Uint8Array();
  client.send({ type: PacketType.publish, qos: 1, packetId: 1, topic, payload } as never);
  return (await client.expect(PacketType.puback)).reasonCode;
}

test('attributes decide, are searched, and last as long as the session', async t => {
  const site = new ServerSite(t);
  site.write('acl.toml', rules);
  const config = configuration(site.folder);

  const first = await site.startServer(config);
  const client = await connect(site, first, 'ada');
  const refused = ReasonCode.notAuthorized;
  equal(await publish(client, 'gold/north'), refused, 'what a client says of itself opens nothing');
  const changes = { tier: 'gold', 'preferred.language': 'zh', site: 'south' };
  const [, { items }] = await callApi(first, 'PATCH', '/clients/c/attributes', changes);
  deepEqual(
    items.map((one: Json) => one.source),
    ['owner', 'owner', 'owner'],
  );
  equal(await publish(client, 'gold/south'), ReasonCode.noMatchingSubscribers);
  const found = async (server: Server, query: string): Promise<number> =>
    (await callApi(server, 'GET', `/clients?${query}`))[1].total;
  equal(await found(first, 'attr.site=south&attr.preferred.language=zh'), 1);
  equal(await found(first, 'attr.site=north'), 0);
  await first.close();

  const second = await site.startServer(config);
  equal(await found(second, 'attr.site=south'), 1);
  const question = { question: 'publish', topic: 'gold/south', clientId: 'c' };
  const [, answer] = await callApi(second, 'POST', '/explain', question);
  equal(answer.isAllowed, true, 'by what its session has, while it is away');
  const again = await connect(site, second, 'ada');
  equal(await publish(again, 'gold/south'), ReasonCode.noMatchingSubscribers);
  again.stream.destroy();
});

test('attributes come from certificates and from who let the client in', () => {
  const of = attributesOf([
    { name: 'unit', from: 'certificate', key: 'ou', indexed: false },
    { name: 'model', from: 'userProperty', indexed: false },
    { name: 'set', indexed: true },
  ]);
  const client = {
    clientId: 'c',
    username: undefined,
    protocolVersion: 5,
    remoteAddress: '',
    remotePort: 0,
    peerCertificate: {
      subject: 'CN=a\\,OU=x,OU=north\\, 2,O=Example',
      commonName: 'a,OU=x',
      subjectAltNames: [],
      fingerprint256: '',
    },
  } as const;
  deepEqual(of(client, [['model', '7']]), [
    { path: 'unit', value: 'north, 2', source: 'identity' },
    { path: 'model', value: '7', source: 'client' },
  ]);
  deepEqual(of({ ...client, peerCertificate: undefined }, []), []);
});
