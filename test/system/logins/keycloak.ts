/**
 * Follows the guide to authentication with a real Keycloak and a real PostgreSQL, on a broker from
 * `godwit setup` and in a cluster. Keycloak takes minutes to start, so this is not part of CI.
 */
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { appendFileSync, globSync, readFileSync } from 'node:fs';
import { after, test } from 'node:test';
import { eventually } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { freePort } from '@godwit/testkit/free-port';
import { Program } from '@godwit/testkit/program';
import type { MqttClient } from 'mqtt';
import { cachedFolder, debianProgram } from '../../support/install.ts';
import { startPostgres } from '../../support/remotes/postgres.ts';
import { accepts, ServerProcess } from '../../support/remotes/server-process.ts';
import { godwit, type Json, launcher, Site } from '../../support/site.ts';
import { natsProgram } from '../cluster/nats-program.ts';

const fixture = new Fixture({ after });
const guide = readFileSync(
  new URL('../../../docs/guides/authentication.md', import.meta.url),
  'utf8',
);
const blockWith = (text: string): string =>
  guide
    .split('```toml\n')
    .map(one => one.split('```')[0])
    .find(one => one.includes(text))!;
const keycloak = await startKeycloak();
const database = fixture.own(await startPostgres());
const authenticators = [
  blockWith('type = "jwt"').replaceAll('https://id.example.com', keycloak).split('[acl]')[0],
  blockWith('type = "sql"')
    .replace('db.example.com/app', `127.0.0.1:${database.port}/plant`)
    .replace('passwordFile', `ca = "${database.certificate.certFile}"\npasswordFile`)
    .replace('/etc/godwit/db-password', fixture.write('password', database.password)),
].join('\n');
const endOf = (client: MqttClient): Promise<unknown> =>
  new Promise(resolve =>
    client
      .once('disconnect', packet => resolve(packet.reasonCode))
      .once('close', () => resolve(undefined)),
  );

async function startKeycloak(): Promise<string> {
  const artifact = 'org.keycloak:keycloak-quarkus-dist:26.4.0:tar.gz';
  debianProgram('mvn', 'maven');
  const folder = cachedFolder([artifact], cwd => {
    const steps = [
      `mvn -B -q dependency:copy -Dartifact=${artifact} -DoutputDirectory=.`,
      'tar xf *.tar.gz --strip-components 1',
      'bin/kc.sh build --db dev-mem',
    ];
    execFileSync('sh', ['-c', steps.join(' && ')], { cwd });
  });
  const port = await freePort();
  const args = `start --optimized --cache local --hostname-strict false --http-enabled true --http-host 127.0.0.1 --http-port ${port}`;
  const env = { KC_BOOTSTRAP_ADMIN_USERNAME: 'admin', KC_BOOTSTRAP_ADMIN_PASSWORD: 'secret' };
  await new ServerProcess(
    fixture,
    [`${folder}/bin/kc.sh`, ...args.split(' ')],
    () => accepts(port),
    { env },
  ).start();
  return `http://127.0.0.1:${port}`;
}

async function tokenOf(username: string, client_id = 'app', realm = 'plant'): Promise<string> {
  const body = new URLSearchParams({
    grant_type: 'password',
    client_id,
    username,
    password: 'secret',
  });
  const response = await fetch(`${keycloak}/realms/${realm}/protocol/openid-connect/token`, {
    method: 'POST',
    body,
  });
  const answer: Json = await response.json();
  ok(response.ok, JSON.stringify(answer));
  return answer.access_token;
}

async function administer(method: string, path: string, body?: object): Promise<void> {
  const headers = {
    authorization: `Bearer ${await tokenOf('admin', 'admin-cli', 'master')}`,
    'content-type': 'application/json',
  };
  const response = await fetch(`${keycloak}/admin/realms${path}`, {
    method,
    headers,
    body: JSON.stringify(body),
  });
  ok(response.ok, await response.text());
}

async function takeRoleAway(site: Site, url: string): Promise<void> {
  const role = { id: 'operator', name: 'operator' };
  const client = { publicClient: true, directAccessGrantsEnabled: true };
  const config = { 'included.custom.audience': 'mqtt', 'access.token.claim': 'true' };
  const mapper = {
    name: 'mqtt',
    protocol: 'openid-connect',
    protocolMapper: 'oidc-audience-mapper',
    config,
  };
  const names = { firstName: 'a', lastName: 'b' };
  const credentials = [{ type: 'password', value: 'secret' }];
  await administer('POST', '', {
    realm: 'plant',
    enabled: true,
    accessTokenLifespan: 5,
    roles: { realm: [role] },
    clients: [
      { clientId: 'app', ...client, protocolMappers: [mapper] },
      { clientId: 'shop', ...client },
    ],
    users: [
      {
        id: 'bob',
        username: 'bob',
        email: 'bob@example.com',
        ...names,
        enabled: true,
        credentials,
        realmRoles: ['operator'],
      },
    ],
  });
  site.defer(() => administer('DELETE', '/plant'));
  const signIn = async (app?: string) =>
    site.connectTo(url, { username: 'bob', password: await tokenOf('bob', app) });
  const command = (from: MqttClient) => from.publishAsync('meters/1/cmd', '', { qos: 1 });
  await rejects(signIn('shop'), { code: 0x86 });
  const bob = await signIn();
  const end = endOf(bob);
  await command(bob);
  await administer('DELETE', '/plant/users/bob/role-mappings/realm', [role]);
  await rejects(command(await signIn()), { code: 0x87 });
  equal(await end, 0xa0);
}

async function followGuide(
  site: Site,
  url: string,
  adminUrl: string,
  ...login: string[]
): Promise<void> {
  const ctl = (...args: string[]): Promise<string> =>
    godwit(['ctl', ...args, '--url', adminUrl, ...login], 'a-password\n');
  await database.sql(`drop table if exists mqtt_user, mqtt_acl;
    create table mqtt_user as select 'eve' as username, encode(sha256('secretsalt'), 'hex') as password_hash, 'salt' as salt;
    create table mqtt_acl (username text, permission text, action text, topic text)`);
  await ctl('reload');
  await ctl('apply', site.write('roles.toml', blockWith('# roles.toml')));
  await takeRoleAway(site, url);
  const signIn = (clientId: string) =>
    site.connectTo(url, { clientId, username: 'eve', password: 'secret' });
  const suspended = (count: number) =>
    eventually(async () =>
      equal((await ctl('subscriptions')).split('(suspended)').length - 1, count),
    );
  for (const [table, command] of [
    ['mqtt_acl', 'recheck eve'],
    ['mqtt_user', 'reload'],
  ]) {
    const clients = await Promise.all(Array.from({ length: 12 }, (_, at) => signIn(`phone-${at}`)));
    const ends = Promise.all(clients.map(endOf));
    for (const one of clients) await one.subscribeAsync('meters/7/#');
    await suspended(12);
    await database.sql("insert into mqtt_acl values ('eve', 'allow', 'subscribe', 'meters/7/#')");
    await ctl('recheck', 'eve');
    await suspended(0);
    await database.sql(`delete from ${table}`);
    await ctl(...command.split(' '));
    if (table === 'mqtt_acl') {
      await suspended(12);
      ok(clients.every(one => one.connected));
      for (const one of clients) await one.endAsync();
    } else deepEqual(await ends, Array(12).fill(0x87));
  }
  await rejects(signIn('phone-0'), { code: 0x86 });
}

test('on a broker from godwit setup', async t => {
  const site = new Site(t);
  const [port, admin] = [await freePort(), await freePort()];
  const options = {
    cwd: site.folder,
    lifeMs: 0,
    env: { HOME: site.folder, XDG_CONFIG_HOME: site.folder },
  };
  const run = (line: string) =>
    new Program(process.execPath, [launcher, ...line.split(' ')], options);
  await run(`setup --no-service --no-mosquitto --reach local --user ada --tls none --port ${port}`)
    .input('a-password\n')
    .finish();
  const text = readFileSync(site.path('godwit.toml'), 'utf8') + authenticators;
  site.write('godwit.toml', text.replace(/^store = "users"/m, 'store = true'));
  site.own(run(`serve -c godwit.toml --set admin.port=${admin}`), one => one.stop('SIGTERM'));
  await eventually(() => accepts(port));
  await followGuide(site, `mqtt://127.0.0.1:${port}`, `http://127.0.0.1:${admin}`, '--user', 'ada');
});

test('in a cluster with three homes', async t => {
  const site = new Site(t);
  const args = [launcher, ...'cluster try --homes 3 -p 0 --admin 0'.split(' ')];
  const cluster = new Program(process.execPath, args, {
    lifeMs: 0,
    env: { NATS_SERVER: natsProgram() },
  });
  site.defer(() => cluster.stop('SIGTERM'));
  const folder = (await cluster.line(/^Starting/)).split(' are in ')[1];
  const urlOf = async (line: RegExp): Promise<string> =>
    /\w+:\/\/[\d.:]+/.exec(await cluster.line(line))![0];
  const [url, adminUrl] = [await urlOf(/^Clients:/), await urlOf(/^Dashboard:/)];
  const hash = (await godwit(['passwd', '-', 'ada'], 'a-password\n')).trim().replace('ada:', '');
  const admin = `[[admin.users]]\nname = "ada"\nscopes = ["read", "write"]\npasswordHash = "${hash}"`;
  for (const file of globSync(`${folder}/**/*.toml`))
    appendFileSync(file, `\n${authenticators}\n${admin}\n[acl]\nstore = true\n`);
  await godwit(['ctl', 'reload', '--url', adminUrl]);
  await followGuide(site, url, adminUrl, '--user', 'ada');
});
