/** The same clients against Mosquitto and against its migrated configuration. */

import { deepEqual, ok } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import { parseMosquittoAcl, parseUsers } from '@godwit/auth';
import { loadConfig } from '@godwit/server';
import { mapMosquittoConf, readMosquittoConf } from '@godwit/server/internal';
import { Fixture } from '@godwit/testkit/fixture';
import { freePort } from '@godwit/testkit/free-port';
import { mosquittoMissing } from '@godwit/testkit/mosquitto';
import { certificatesMissing } from '@godwit/transport/internal/shared-certificates';
import { testCertificates } from '@godwit/transport/test-certificates';
import { connectAsync, type IClientOptions } from 'mqtt';
import { skipWhereMissing } from '../support/installed.ts';
import { mosquittoSetups } from '../support/mosquitto-setups.ts';
import { Site } from '../support/site.ts';

const rules = `topic public/#
user ada
  topic home/#
  topic deny home/lock
  topic $app/#
user OU=b,O=x=y,OU=a,CN=meter
  topic home/lock
pattern readwrite dev/%c/#
pattern readwrite users/%u
`;
const topics = [
  'public/a',
  'home/a',
  'home/lock',
  '$app/a',
  'dev/a/phone/x',
  'dev/ada',
  'users/ada',
];

/** 'refused', or the topics on which the client gets its own messages back. */
async function outcome(url: string, options: IClientOptions): Promise<string> {
  const client = await connectAsync(url, { reconnectPeriod: 0, ...options }, false).catch(() => {});
  if (!client?.connected) return 'refused';
  const received: string[] = [];
  client.on('message', topic => received.push(topic));
  await client.subscribeAsync(['#', '$app/#']);
  await Promise.all(topics.map(topic => client.publishAsync(topic, topic, { qos: 1 })));
  await client.unsubscribeAsync('#');
  await client.endAsync();
  return received.join(' ');
}

suite('a migrated Mosquitto', {
  skip: skipWhereMissing(mosquittoMissing) || (await certificatesMissing()),
  timeout: 900_000,
}, () => {
  let folder = '';
  let ca = '';
  const ada = { username: 'ada', password: 'engine' };
  const clients: Record<string, IClientOptions> = {
    anonymous: {},
    ada,
    'wrong password': { ...ada, password: 'no' },
    'empty identifier': { ...ada, clientId: '' },
    'slash in the identifier': { ...ada, clientId: 'a/phone' },
    'wildcard as identifier': { ...ada, clientId: '+' },
    'forbidden will': { ...ada, will: { topic: 'nowhere', payload: 'x' } },
  };
  const tlsClients: Record<string, IClientOptions> = {};

  function write(name: string, text: string): string {
    const file = join(folder, name);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
    return file;
  }

  const fixture = new Fixture({ after });
  before(async () => {
    folder = fixture.folder;
    const [own, other] = await Promise.all([testCertificates(), testCertificates()]);
    ca = own.ca;
    const stolen = await own.sign('stolen');
    Object.assign(tlsClients, {
      certificate: await own.sign('ada'),
      'long subject': { ...ada, ...(await own.sign('meter/OU=a/O=x=y/OU=b')) },
      stolen,
      'foreign certificate': { ...ada, ...other.server },
    });
    write('ca.crt', ca);
    write('server.crt', own.server.cert);
    write('server.key', own.server.key);
    write(
      'lists.crl',
      (await (await testCertificates('Another')).revoke([])) + (await own.revoke([stolen])),
    );
    write('acl', rules);
    execFileSync('openssl', ['rehash', dirname(write('authorities/ca.crt', ca))]);
    write('authorities/unhashed.crt', other.ca);
    execFileSync('mosquitto_passwd', ['-b', write('passwd', ''), 'ada', 'engine']);
    const line = readFileSync(join(folder, 'passwd'), 'utf8').trim();
    write('odd-passwd', `my users\nbob:plain\n${line}:the boss\n`);
    write('odd-acl', `user ada # boss\ntopic #\nuser ada\ntopic home/a\ntopic dev/%u\n`);
  });

  async function outcomes(urls: readonly string[]): Promise<string[]> {
    const found: string[] = [];
    for (const url of urls) {
      const all = { ...clients, ...(url.startsWith('mqtts') && tlsClients) };
      for (const [name, options] of Object.entries(all)) {
        found.push(`${url} ${name}: ${await outcome(url, { ca, clientId: 'a1', ...options })}`);
      }
    }
    return found;
  }

  for (const [name, { schemes, conf, included = {} }] of Object.entries(mosquittoSetups)) {
    test(name, async t => {
      const ports = await Promise.all([0, 1, 2, 3].map(() => freePort()));
      const filled = (text: string): string =>
        `${text}\n`.replaceAll('@/', `${folder}/`).replace(/PORT(\d)/g, (_, at) => `${ports[at]}`);
      for (const [file, text] of Object.entries(included)) write(`conf.d/${file}`, filled(text));
      const path = write(
        'mosquitto.conf',
        filled(`${conf}\nuser ${userInfo().username}\nset_tcp_nodelay true`),
      );
      const urls = schemes.map((scheme, at) => `${scheme}://127.0.0.1:${ports[at]}`);
      const site = new Site(t);
      const mosquitto = site.spawn('sh', [
        '-c',
        'PATH=$PATH:/usr/sbin exec mosquitto -c "$0" 2>&1',
        path,
      ]);
      await mosquitto.line(/ running$/);
      const expected = await outcomes(urls);
      await mosquitto.stop();
      ok(name.endsWith('nothing else') || expected.some(line => line.includes('home/')));
      const { toml, closed } = await mapMosquittoConf(
        await readMosquittoConf(path),
        join(folder, `data-${ports[0]}`),
        {},
      );
      deepEqual(closed, []);
      const config = await loadConfig({ file: write('godwit.toml', toml) });
      await site.serveConfig(config);
      deepEqual(await outcomes(urls), expected);
    });
  }

  test('reads the files of the package', {
    skip: !existsSync('/etc/mosquitto/pwfile.example'),
  }, async () => {
    const example = (name: string): string =>
      readFileSync(`/etc/mosquitto/${name}.example`, 'utf8');
    ok(parseUsers('pwfile', example('pwfile')).size > 0);
    ok(parseMosquittoAcl('aclfile', example('aclfile')).rules.some(({ user }) => user));
    const conf = await readMosquittoConf('/etc/mosquitto/mosquitto.conf');
    deepEqual((await mapMosquittoConf(conf, folder, {})).closed, []);
  });
});
