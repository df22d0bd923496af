/**
 * The same clients against Mosquitto's dynamic security plugin and against its migration.
 * `GODWIT_SETUPS=200` makes the long run.
 */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { argon2Hash } from '@godwit/auth';
import { covers, overlaps } from '@godwit/auth/internal';
import {
  type MigrationReport,
  mapMosquittoConf,
  migrateMosquitto,
  readMosquittoConf,
} from '@godwit/server/internal';
import { mosquittoMissing, startMosquitto } from '@godwit/testkit/mosquitto';
import type { MqttClient } from 'mqtt';
import {
  dynsecCommands,
  plainFilters,
  sharedFilters,
  topics,
  users,
} from '../support/dynsec-setups.ts';
import { skipWhereMissing } from '../support/installed.ts';
import { godwit, Site } from '../support/site.ts';

const [plugin] = globSync('/usr/lib{,64,/*}/mosquitto_dynamic_security.so');
const skip = skipWhereMissing(mosquittoMissing || (!plugin && 'the plugin is not installed'));
const setups = Number(process.env.GODWIT_SETUPS ?? 6);

/** What a client could do, as `publish a/x`. */
type Rights = ReadonlySet<string>;
type Narrower = NonNullable<MigrationReport['dynsec']>['narrower'];

/** Has the real plugin make a setup, and leaves Mosquitto running on it. */
async function mosquittoWith(site: Site, commands: readonly object[]) {
  const file = join(site.folder, 'dynsec.json');
  execFileSync('mosquitto_ctrl', ['dynsec', 'init', file, 'admin', 'admin']);
  const settings = [
    `user ${userInfo().username}`,
    'set_tcp_nodelay true',
    `plugin ${plugin}`,
    `plugin_opt_config_file ${file}`,
  ];
  const mosquitto = site.own(await startMosquitto({ folder: site.folder, settings }));
  const url = `mqtt://127.0.0.1:${mosquitto.port}`;
  const admin = await site.connectTo(url, { username: 'admin', password: 'admin' });
  await admin.publishAsync('$CONTROL/dynamic-security/v1', JSON.stringify({ commands }), {
    qos: 1,
  });
  await admin.endAsync();
  return Object.assign(mosquitto, { url });
}

async function rightsOf(
  site: Site,
  url: string,
  source: MqttClient,
  user: string | null,
): Promise<Rights> {
  const rights = new Set<string>();
  const login = { clientId: user ?? 'nobody', ...(user && { username: user, password: user }) };
  const attempt = (right: string, done: Promise<unknown>): Promise<unknown> =>
    done.then(
      () => rights.add(right),
      () => {},
    );
  for (const filters of [plainFilters, sharedFilters]) {
    const client = await site.connectTo(url, login).catch(() => null);
    if (client === null) return rights;
    rights.add('connect ');
    await Promise.all(
      topics.map(one => attempt(`publish ${one}`, client.publishAsync(one, '', { qos: 1 }))),
    );
    client.on('message', topic => {
      // Mosquitto 2.0 grants a shared subscription to a topic with `$`, but never routes to it.
      if (filters === plainFilters || !topic.startsWith('$')) rights.add(`receive ${topic}`);
    });
    await Promise.all(filters.map(one => attempt(`subscribe ${one}`, client.subscribeAsync(one))));
    await Promise.all(topics.map(topic => source.publishAsync(topic, '', { qos: 1 })));
    // The answer comes after all deliveries.
    await client.unsubscribeAsync('none');
    await client.endAsync();
  }
  return rights;
}

async function allRights(site: Site, url: string): Promise<Map<string | null, Rights>> {
  const source = await site.connectTo(url, { username: 'source', password: 'source' });
  const all = new Map<string | null, Rights>();
  for (const user of [...users, null]) all.set(user, await rightsOf(site, url, source, user));
  await source.endAsync();
  return all;
}

const parts = (right: string): [action: string, levels: string[]] => {
  const [action, topic] = right.split(' ');
  return [action, topic.replace('$share/g/', '').replace('+/#', '#').split('/')];
};

/** A literal allows one filter in Mosquitto, and here also those within it: the same messages. */
function isWithinGranted(right: string, granted: Rights): boolean {
  const [action, levels] = parts(right);
  const isAlike = (other: string): boolean =>
    other.startsWith('subscribe') && other.includes('$share') === right.includes('$share');
  return (
    action === 'subscribe' &&
    [...granted].some(one => isAlike(one) && covers(parts(one)[1], levels))
  );
}

function isReported(right: string, lost: readonly string[], narrower: Narrower): boolean {
  const [action, levels] = parts(right);
  const isNamed = narrower.some(
    one => one.action === action && overlaps(parts(` ${one.topic}`)[1], levels),
  );
  // A message also stays away if its subscription is refused, which is checked by itself.
  const lostFilters = lost.filter(one => one.startsWith('subscribe')).map(one => parts(one)[1]);
  return isNamed || (action === 'receive' && lostFilters.some(filter => covers(filter, levels)));
}

test('no right gets wider, and each narrower one is reported', { skip }, async t => {
  const counts = { same: 0, narrower: 0 };
  for (let seed = 1; seed <= setups; seed += 1) {
    await using site = new Site();
    await using mosquitto = await mosquittoWith(site, dynsecCommands(seed));
    const theirs = await allRights(site, mosquitto.url);
    const conf = await readMosquittoConf(join(site.folder, 'mosquitto.conf'));
    const { toml, dynsecFile: dynsec } = await mapMosquittoConf(conf, site.dataDir, {});
    const report = await migrateMosquitto({ dynsec, dataDir: site.dataDir, replace: false });
    const server = await site.startWith(site.write('godwit.toml', toml), ['listeners.0.port=0']);
    for (const [user, ours] of await allRights(site, server.urls[0])) {
      const granted = theirs.get(user)!;
      const wider = [...ours].filter(one => !granted.has(one) && !isWithinGranted(one, granted));
      const lost = [...granted].filter(one => !ours.has(one));
      const narrower = report.dynsec!.narrower.filter(one => one.users.includes(user));
      const unreported = lost.filter(one => !isReported(one, lost, narrower));
      deepEqual({ seed, user, wider, unreported }, { seed, user, wider: [], unreported: [] });
      counts.same += granted.size - lost.length;
      counts.narrower += lost.length;
    }
  }
  t.diagnostic(JSON.stringify(counts));
  ok(counts.narrower > 0 && counts.same > 2 * counts.narrower);
});

test('the command keeps the usual allow before a deny of everything', { skip }, async () => {
  await using site = new Site();
  const acls = ['publishClientSend', 'publishClientReceive', 'subscribePattern'].flatMap(
    acltype => [
      { acltype, topic: 'a/#', allow: true, priority: 5 },
      { acltype, topic: '#', allow: false },
    ],
  );
  const roles = [{ rolename: 'device' }];
  await using mosquitto = await mosquittoWith(site, [
    ...dynsecCommands(1).slice(0, 2),
    { command: 'createRole', rolename: 'device', acls },
    { command: 'createClient', username: 'u0', password: 'u0', roles },
    { command: 'createClient', username: 'without-password', roles },
  ]);
  const theirs = await allRights(site, mosquitto.url);
  const [conf, config] = ['mosquitto.conf', 'godwit.toml'].map(name => join(site.folder, name));
  const said = await godwit([
    'migrate',
    'mosquitto',
    '--conf',
    conf,
    '--config',
    config,
    '--data-dir',
    site.dataDir,
  ]);
  match(
    said,
    /taken over as 3 users.*connect for "without-password"\n +a user without a password/s,
  );
  match(readFileSync(config, 'utf8'), /\[acl\]\nstore = true/);
  const server = await site.startWith(config, ['listeners.0.port=0']);
  deepEqual(await allRights(site, server.urls[0]), theirs);
  equal(theirs.get('u0')!.has('receive a/x'), true);
});

for (const subscribe of [false, true]) {
  test(`with repeated entries and the default subscribe=${subscribe}, a later user receives just its own topics`, async () => {
    await using site = new Site();
    const acls = topics.map(topic => ({ acltype: 'publishClientSend', topic, allow: true }));
    const client = { username: 'source', encoded_password: await argon2Hash('source') };
    const group = { groupname: 'g', roles: [{ rolename: 'r' }], clients: [client, client] };
    const migrate = (roles: readonly object[]) => {
      const setup = {
        defaultACLAccess: { subscribe },
        clients: [client, client],
        groups: [group, group],
        roles,
      };
      const dynsec = site.write('dynsec.json', JSON.stringify(setup));
      return migrateMosquitto({ dynsec, dataDir: site.dataDir, replace: false });
    };
    await rejects(migrate([{ rolename: 'r', acls }, { rolename: 'r' }]), /"r" twice, in different/);
    await migrate([
      { rolename: 'r', acls },
      { rolename: 'r', acls },
    ]);
    const config = site.write(
      'godwit.toml',
      'acl.store = true\nauthenticators = [{ type = "store" }]',
    );
    const server = await site.startWith(config, [
      'listeners.0.port=0',
      `storage.dataDir=${site.dataDir}`,
    ]);
    await site.server.users!.put('new', {
      password: 'new',
      rules: [{ allow: 'subscribe', topics: 'a/#' }],
    });
    const source = await site.connectTo(server.urls[0], { username: 'source', password: 'source' });
    const received = async (user: string): Promise<string[]> =>
      [...(await rightsOf(site, server.urls[0], source, user))].filter(one => /^receive/.test(one));
    deepEqual(await received('source'), []);
    deepEqual(
      await received('new'),
      topics.filter(one => /^a(\/|$)/.test(one)).map(one => `receive ${one}`),
    );
  });
}
