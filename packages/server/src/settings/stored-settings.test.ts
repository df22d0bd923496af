/** Stored settings through the HTTP API of several homes. */
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { argon2Hash } from '@godwit/auth';
import { setHomes } from '@godwit/broker/internal';
import { PacketType, ReasonCode } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import { adminFetch } from '@godwit/testkit/internal';
import { defaultConfig } from '../config/config.ts';
import { TestHomes } from '../testing/test-homes.ts';
import { mergeSettings } from './merge-settings.ts';
import { settingKinds } from './setting-kinds.ts';

const { notAuthorized } = ReasonCode;
const open = { rules: [{ allow: ['publish', 'subscribe'], topics: 'a/#' }] };
const acl = '[acl]\nstore = true\nmissingRight = "refuse"\n';

async function publish(client: RawClient, topic: string): Promise<boolean> {
  const flags = { qos: 1, dup: false, retain: false, packetId: 1 } as const;
  client.send({ type: PacketType.publish, topic, payload: new Uint8Array(), ...flags });
  return (await client.expect(PacketType.puback)).reasonCode < 0x80;
}

test('a rule set is in force on all homes when the API answers', async () => {
  await using homes = await TestHomes.start(acl);
  const ids = [0, 1, 2].map(home => homes.keyAt(home));
  const senders = await Promise.all(ids.map(id => homes.connect(id)));
  const accepted = (): Promise<boolean[]> => Promise.all(senders.map(one => publish(one, 'a/1')));
  deepEqual(await accepted(), [false, false, false]);
  await homes.call('PUT', '/rule-sets/open', open);
  deepEqual(await accepted(), [true, true, true]);
  const reader = await homes.connect(homes.keyAt(2, 'reader'), 'a/2');

  const [, { impact }] = await homes.call('DELETE', '/rule-sets/open?dryRun=true');
  deepEqual([impact.affected, impact.disconnected], [4, 1]);
  deepEqual(impact.clients[0].lost, [{ action: 'publish', topic: 'a/1' }]);
  deepEqual(impact.clients[3].lost, [{ action: 'subscribe', topic: 'a/2' }]);
  deepEqual(await accepted(), [true, true, true]);

  const closed = { rules: [{ deny: ['publish', 'subscribe'], topics: '#' }] };
  const question = { question: 'publish', topic: 'a/1', clientId: ids[1] };
  const draft = { ...question, ruleSet: { name: 'closed', document: closed } };
  equal((await homes.call('POST', '/explain', draft))[1].rule, 'rule set closed, rule 1');
  equal((await homes.call('POST', '/explain', question))[1].rule, 'rule set open, rule 1');
  await homes.call('PUT', '/rule-sets/closed', closed);
  deepEqual(await accepted(), [false, false, false]);
  await reader.expectClosed();
  const audited = (await homes.get('/audit')).items.flatMap(
    ({ details }: { details: { changes?: string[] } }) => details.changes ?? [],
  );
  deepEqual(audited, ['added rule-sets/closed', 'added rule-sets/open']);
});

test('a home that was down or is new gets all settings, however large', async () => {
  await using homes = await TestHomes.start(acl);
  await homes.call('PUT', '/rule-sets/old', open);
  await homes.stop(2);
  const description = 'x'.repeat(250_000);
  const items = Array.from({ length: 20 }, (_, at) => ({
    kind: 'rule-sets',
    name: `${at}`,
    document: { ...open, description },
  }));
  const removal = { kind: 'rule-sets', name: 'old', document: null };
  const [, answer] = await homes.call('POST', '/settings', { items: [...items, removal] });
  deepEqual(answer.missingHomes, [2]);
  await setHomes(homes.store, ['0', '1', '2', '3']);
  await Promise.all([homes.start(2), homes.start(3)]);
  await homes.linked();
  const limit = { kind: 'username', value: 'anna', payloadBytesMax: 9 };
  await homes.call('PUT', '/client-limits', { ...limit, stored: true });
  await homes.call('POST', '/config/reload');
  for (const server of homes.servers) {
    deepEqual(server.settings!.list(), homes.servers[0].settings!.list());
    deepEqual([server.rules!.length, server.broker.clientLimits], [20, [limit]]);
  }
  deepEqual((await homes.get('/client-limits')).items, [{ ...limit, stored: true }]);
});

test('the rights of a user follow each change, on every home', async () => {
  await using homes = await TestHomes.start(acl);
  const hash = await argon2Hash('secret', { memoryKiB: 64, passes: 1, parallelism: 1 });
  const [name, clientId] = ['aa:bb:cc:dd:ee:ff', homes.keyAt(1)];
  const path = `/users/${encodeURIComponent(name)}`;
  const signIn = async (id = clientId): Promise<[number, RawClient]> => {
    const client = await homes.open(id);
    const login = { clientId: id, username: name, password: Buffer.from('secret') };
    return [(await client.connect(login)).reasonCode, client];
  };
  const rules = [{ allow: 'publish', topics: ['$', '{site}/%u'].join('') }];
  const user = { name, groups: [], rules, attributes: { site: 'north' }, clientId };
  await homes.call('POST', '/users/import', [{ ...user, hash }]);
  deepEqual(await homes.get(path), user);
  equal((await signIn(homes.keyAt(2)))[0], notAuthorized);
  const [, client] = await signIn();
  deepEqual([await publish(client, `north/${name}`), await publish(client, 'b')], [true, false]);
  await homes.call('PATCH', path, { rules: [{ allow: 'publish', topics: 'b' }] });
  deepEqual([await publish(client, `north/${name}`), await publish(client, 'b')], [false, true]);
  await homes.call('PATCH', path, { disabled: true });
  equal(homes.servers[1].broker.inspector.client(clientId), undefined);
  equal((await client.expect(PacketType.disconnect)).reasonCode, notAuthorized);
  equal((await signIn())[0], notAuthorized);
  await homes.call('PATCH', path, { disabled: false, clientId: null });
  equal((await signIn(homes.keyAt(2)))[0], ReasonCode.success);
});

test('invalid input names its field, and changes nothing', async () => {
  await using homes = await TestHomes.start(acl);
  const flow = { from: 'a/#', to: 'b' };
  const good = { kind: 'rule-sets', name: 'good', document: open };
  const user = { name: 'u', password: 'p' };
  for (const [method, path, body, field, message] of [
    [
      'PUT',
      '/rule-sets/x',
      { rules: [{ allow: 'publish', topics: 'a/#/b' }] },
      'rules.0.topics',
      /"a\/#\/b"/,
    ],
    ['PUT', '/rule-sets/x', { rules: [null] }, 'rules.0', /is not a table/],
    ['PUT', '/rule-sets/x', { rules: [], rule: [] }, 'rule', /there is no rule/],
    [
      'PUT',
      '/rule-sets/x',
      { rules: [], description: 'x'.repeat(300_000) },
      '',
      /the maximum is 262144/,
    ],
    ['PUT', '/flows/f', { ...flow, wehn: '1' }, 'wehn', /there is no wehn; did you mean when/],
    ['PUT', '/flows/f', { ...flow, key: null }, 'key', /key is null; expected/],
    ['PUT', '/flows/f', { from: 'a' }, 'to', /to is missing; expected/],
    ['PUT', '/flows/f', { ...flow, when: '1 +' }, 'when', /^the flow "f": when: /],
    ['PUT', '/flows/f', { ...flow, to: 'lake:x' }, 'to', /there is no \[remotes.lake\]/],
    ['PUT', '/flows/F', flow, 'name', /a lower-case letter/],
    ['POST', '/flows/try', { flow: { ...flow, payload: '(' } }, 'payload', /^payload: /],
    [
      'POST',
      '/settings',
      { items: [good, { kind: 'flows', name: 'f', document: {} }] },
      'from',
      /flow "f"/,
    ],
    [
      'POST',
      '/users',
      { ...user, rules: [{ allow: 'all', topics: 'a' }] },
      'rules.0.allow',
      /"all"/,
    ],
    ['POST', '/users', { ...user, attributes: { site: [{}] } }, 'attributes.site', /expected/],
    ['POST', '/users/import', [{ name: 'u', hash: 'plain' }], '0.hash', /godwit passwd - NAME/],
  ] as const) {
    const [status, { issues, detail }] = await homes.call(method, path, body);
    deepEqual([status, issues?.[0].field], [400, field], detail);
    match(detail, message);
  }
  const [, { issues }] = await homes.call('PUT', '/rule-sets/x', { rules: [{ topics: 'a' }] });
  deepEqual(issues[0].rule, { number: 1, error: 'expected either allow or deny' });
  deepEqual([(await homes.get('/settings')).items, (await homes.get('/users')).items], [[], []]);
});

test('of several writers with one ETag, one wins', async () => {
  await using homes = await TestHomes.start(acl);
  const put = async (description: string, headers: object): Promise<number> => {
    const body = JSON.stringify({ ...open, description });
    const request = {
      method: 'PUT',
      body,
      headers: { 'content-type': 'application/json', ...headers },
    };
    return (await adminFetch(`${homes.adminUrl}/api/v1/rule-sets/x`, request)).status;
  };
  const race = async (names: string, headers: object): Promise<number[]> =>
    (await Promise.all(Array.from(names, name => put(name, headers)))).sort((a, b) => a - b);
  deepEqual(await race('abc', { 'if-none-match': '*' }), [200, 412, 412]);
  const etag = (await adminFetch(`${homes.adminUrl}/api/v1/rule-sets/x`)).headers.get('etag');
  deepEqual(await race('def', { 'if-match': etag }), [200, 412, 412]);
});

test('a setting of a kind from a later version is reported, not silently ignored', async () => {
  const later = { kind: 'later', name: 'a', document: {}, etag: '"1"', bytes: 2, value: undefined };
  const { refused } = await mergeSettings(settingKinds, defaultConfig, [later], () => null);
  match(refused.get(later)!.message, /this version does not know its kind/);
});
