/** The HTTP API on what only a whole server has: users, rules, configuration. */
import { deepEqual, equal, match } from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import { PacketType, ReasonCode } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import { readConfig } from '../config/load-config.ts';
import type { Server } from '../server.ts';
import { callApi, type Json } from '../testing/call-api.ts';
import { ServerSite } from '../testing/server-site.ts';

const rules = `
[[rules]]
group = "staff"
allow = ["publish", "subscribe"]
topics = "site/#"
qosMax = 1
`;

suite('the HTTP API of a server', () => {
  const site = new ServerSite({ after });
  const { folder } = site;
  let server: Server;
  const file = (): string => join(folder, 'godwit.toml');

  const write = (limits: string): Promise<void> =>
    writeFile(
      file(),
      `[admin]
port = 0
[log]
level = "silent"
[storage]
dataDir = ${JSON.stringify(join(folder, 'data'))}
[acl]
file = ${JSON.stringify(join(folder, 'acl.toml'))}
[[authenticators]]
type = "store"
[[listeners]]
port = 0
[limits]
${limits}
`,
    );

  const call = (method: string, path: string, body?: object): ReturnType<typeof callApi> =>
    callApi(server, method, path, body);

  const connect = async (clientId: string, password: string): Promise<[RawClient, number]> => {
    const client = await site.dial(server);
    const asked = { clientId, username: 'ada', password: Buffer.from(password) };
    return [client, (await client.connect(asked)).reasonCode];
  };

  before(async () => {
    await writeFile(join(folder, 'acl.toml'), rules);
    await write('inflightMax = 5');
    const sources = { file: file(), set: ['limits.sessionsMax=50'] };
    server = await site.startServer(await readConfig(sources));
  });

  test('users are added, changed and removed, and the rules go by their groups', async () => {
    const ada = { name: 'ada', groups: ['staff'] };
    deepEqual(await call('POST', '/users', { ...ada, password: 'engine' }), [200, ada]);
    equal((await call('POST', '/users', { ...ada, password: 'x' }))[0], 409);
    equal((await call('POST', '/users', { name: 'eve' }))[0], 400);
    deepEqual((await call('GET', '/users?search=d'))[1].items, [ada]);
    deepEqual((await call('GET', '/users?search=AD'))[1].items, [ada]);
    const [client, code] = await connect('one', 'engine');
    equal(code, 0);

    const ask = async (body: object): Promise<Json> => (await call('POST', '/explain', body))[1];
    const publish = { question: 'publish', topic: 'site/a', qos: 1 };
    const place = `${join(folder, 'acl.toml')}:2`;
    const answer = await ask({ ...publish, clientId: 'one' });
    deepEqual([answer.isAllowed, answer.rule, answer.qosMax], [true, place, 1]);
    equal((await ask({ ...publish, username: 'ada' })).isAllowed, true, 'by the groups in store');
    const stranger = await ask({ ...publish, username: 'eve' });
    deepEqual([stranger.isAllowed, stranger.reasonCode], [false, 0x86]);
    match(stranger.why, /there is no user "eve"/);
    match((await ask({ ...publish, username: 'eve', groups: [] })).why, /no rule allows it/);
    const [, { items: rules }] = await call('GET', '/rules');
    deepEqual(
      [rules[0].place, rules[0].topics, rules[0].subject],
      [place, ['site/#'], { group: ['staff'] }],
    );
    const wrong = await ask({ question: 'connect', username: 'ada', password: 'x' });
    deepEqual([wrong.reasonCode, wrong.steps.length], [0x86, 1]);
    await call('POST', '/users', { name: 'bob', password: 'builder' });
    const bob = { question: 'connect', clientId: 'one', username: 'bob', password: 'builder' };
    match((await ask(bob)).why, /0x85 .*: the session belongs to "ada"$/);
    equal((await ask({ ...bob, clientId: 'two' })).why, 'let in as "bob"');
    equal((await call('POST', '/explain', { question: 'publish' }))[0], 400);

    equal((await call('GET', '/status'))[1].hasUsers, true);
    deepEqual(await call('PATCH', '/users/ada', { groups: [] }), [200, { ...ada, groups: [] }]);
    equal((await ask({ ...publish, clientId: 'one' })).isAllowed, false);
    equal((await call('DELETE', '/users/ada'))[0], 204);
    await client.expect({ type: PacketType.disconnect, reasonCode: ReasonCode.notAuthorized });
    equal((await call('DELETE', '/users/ada'))[0], 404);
    equal((await call('PATCH', '/users/ada', {}))[0], 404);
    const entries = JSON.stringify((await call('GET', '/audit'))[1]);
    match(entries, /"hasNewPassword":false/);
    equal(entries.includes('engine'), false, 'no password is on record');
  });

  test('bans are listed, made for a time and taken back', async () => {
    const ban = { kind: 'username', value: 'mallory', seconds: 60, reason: 'scans' };
    deepEqual(await call('POST', '/bans', ban), [200, { disconnected: 0 }]);
    const [listed] = (await call('GET', '/bans?search=mall'))[1].items;
    deepEqual([listed.value, listed.reason, listed.expiresAtMs > 0], ['mallory', 'scans', true]);
    const [, answer] = await call('POST', '/explain', { question: 'connect', username: 'mallory' });
    deepEqual([answer.reasonCode, answer.why], [0x8a, 'refused: 0x8A Banned: banned: scans']);
    equal((await call('POST', '/bans', { ...ban, kind: 'address' }))[0], 400);
    equal((await call('DELETE', '/bans?kind=username&value=mallory'))[0], 204);
    equal((await call('DELETE', '/bans?kind=username&value=mallory'))[0], 404);
  });

  test('values have their sources, bounds their use', async () => {
    const values: Json[] = (await call('GET', '/config/values'))[1].items;
    const value = (key: string): Json => values.find(one => one.key === key);
    const { source, isLive } = value('limits.inflightMax');
    deepEqual([source, isLive], [`${file()}:14`, true]);
    equal(value('limits.sessionsMax').source, '--set limits.sessionsMax');
    equal(value('limits.closeGraceMs').source, null);
    match(value('limits.closeGraceMs').description, /^Milliseconds that/);
    const limits: Json[] = (await call('GET', '/limits'))[1].items;
    const sessions = limits.find(one => one.key === 'limits.sessionsMax');
    deepEqual([sessions.value, sessions.used], [50, server.broker.metrics.sessions]);
    const isBound = (name: string) => limits.find(one => one.key === `limits.${name}`).isBound;
    deepEqual([isBound('sessionsMax'), isBound('connectsPerSecond')], [true, false]);
    deepEqual([isBound('hookTimeoutMs'), isBound('memoryBytesMax')], [true, true]);
    equal((await call('PATCH', '/limits', { inflightMax: 7 }))[0], 204);
    equal(server.broker.limits.inflightMax, 7);
    equal((await call('PATCH', '/limits', { inflightMax: 0 }))[0], 400);
    match((await call('PATCH', '/limits', { inflight: 1 }))[1].detail, /there is no such limit/);
    const [changed] = (await call('GET', '/config/check'))[1].changes;
    deepEqual([changed.key, changed.before, changed.after], ['limits.inflightMax', 7, 5]);
    const queue = limits.find(one => one.key === 'limits.queueMessagesMax');
    deepEqual([queue.used, queue.hits, queue.counter], [null, 0, 'messagesDroppedQueueFull']);
    // A wrong password raises authenticationsRefused, and must not count as a hit of a limit.
    const { items } = (await call('GET', '/limits'))[1];
    const counters = items.map((item: { counter: string | null }) => item.counter);
    equal(counters.includes('authenticationsRefused'), false);
    equal(counters.includes('authChallengesExceeded'), true);
  });

  test('the configuration is checked and read again; one with faults changes nothing', async () => {
    await write('inflightMax = 0');
    const wrong = (await call('GET', '/config/check'))[1];
    match(wrong.issues[0].message, /inflightMax is 0; expected/);
    deepEqual((await call('POST', '/config/reload'))[1], wrong);
    match(server.faults.join(), /^the configuration stays as it was: .*inflightMax is 0; expected/);
    equal(server.broker.limits.inflightMax, 7);

    await write('inflightMax = 6\nrouteCacheEntries = 99');
    const expected = [
      { key: 'limits.inflightMax', before: 7, after: 6, isLive: true },
      { key: 'limits.routeCacheEntries', before: 65_536, after: 99, isLive: false },
    ];
    deepEqual((await call('GET', '/config/check'))[1], { issues: [], changes: expected });
    equal(server.broker.limits.inflightMax, 7, 'looking changes nothing');
    deepEqual((await call('POST', '/config/reload'))[1].changes, expected);
    equal(server.broker.limits.inflightMax, 6);
    deepEqual(server.faults, []);
    const [waiting] = (await call('GET', '/config/check'))[1].changes;
    equal(waiting.key, 'limits.routeCacheEntries', 'until the next start');
  });
});
