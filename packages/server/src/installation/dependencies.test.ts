/** Each thing on which a running installation depends is in its backup, or the backup names it. */
import { deepEqual, equal, ok } from 'node:assert/strict';
import fs from 'node:fs';
import { type TestContext, test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { type Config, defaultConfig } from '../config/config.ts';
import { readInstallationNote } from '../data/installation-note.ts';
import { replaceBuiltin } from '../testing/replace-builtin.ts';
import { certbotLink } from './certbot-files.ts';
import { namedFiles, neededFolders, outsideNeeds, setupFiles } from './find-files.ts';
import { saveInstallation } from './save-installation.ts';

const configFile = '/etc/godwit/godwit.toml';
const skip = process.platform !== 'linux' && 'the service needs Linux';

/** A machine whose system folders are in the fixture. */
function machine(t: TestContext, dropIn: string): Fixture {
  const site = new Fixture(t);
  for (const name of ['run/systemd/system/up', 'key', 'keys/a', 'etc/credstore/token'])
    site.write(name, '');
  site.write('rules.env', 'GODWIT__ACL__FILE="@/key"\n# GODWIT__ACL__FILE=@/keys/a');
  site.write('etc/systemd/system/godwit.service.d/override.conf', `[Service]\r\n${dropIn}\r\n`);
  const inside = (path: string): string =>
    /^\/(etc|run)\//.test(path) ? site.folder + path : path;
  const redirected = (['existsSync', 'statSync', 'readdirSync', 'readFileSync'] as const).map(
    name => {
      const original = fs[name] as (path: string, options: unknown) => unknown;
      return [name, (path: string, options: unknown) => original(inside(path), options)];
    },
  );
  replaceBuiltin(site, fs, Object.fromEntries(redirected));
  return site;
}

function dependencies(site: Fixture, changes: object): string[] {
  const config: Config = { ...defaultConfig, ...changes };
  return [
    ...[...setupFiles(configFile, config), ...namedFiles(configFile, config)].map(
      one => `file ${one}`,
    ),
    ...neededFolders(configFile, config).map(one => `folder ${one}`),
    ...outsideNeeds(configFile, config).filter(one => !one.startsWith('the variable')),
  ]
    .filter(one => !one.endsWith('.conf') || one.includes('renewal'))
    .filter(one => one !== `file ${configFile}` && one !== `folder ${process.cwd()}`)
    .map(one => one.replace(site.folder, '@'));
}

const rows: [dropIn: string, config: object, expected: string[]][] = [
  ['EnvironmentFile=-@/key', {}, ['file @/key']],
  [
    'LoadCredential=tls:@/key',
    { acl: { file: '/run/credentials/godwit.service/tls' } },
    ['file @/key'],
  ],
  ['EnvironmentFile=@/keys/*', {}, ['file @/keys/a']],
  ['EnvironmentFile=@/rules.env', {}, ['file @/rules.env', 'file @/key']],
  ['Environment=OTHER=@/keys/a "GODWIT__LISTENERS__1__KEY=@/key"', {}, ['file @/key']],
  ['Environment=GODWIT__ACL__FILE=@/gone GODWIT__NO_KEY=@/key', {}, []],
  ['ExecStart=godwit serve --set acl.file=@/key', {}, ['file @/key']],
  ['LoadCredential=all:@/keys', {}, ['file @/keys/a']],
  ['LoadCredential=token', {}, ['file /etc/credstore/token']],
  ['InaccessiblePaths=@/key /srv/private', {}, ['folder /srv/private']],
  ['BindReadOnlyPaths=@/key:/key', {}, ['file @/key']],
  [
    'ReadWritePaths="/srv/a b" -/backup \\\r\n /run/x +/srv/c',
    {},
    ['folder /srv/a b', 'folder /srv/c'],
  ],
  ['  WorkingDirectory = /srv/work', {}, ['folder /srv/work']],
  ['# ReadWritePaths=/srv/old\r\nUser=godwit\r\nRequires=godwit.socket', {}, []],
  ['', { remotes: { lake: { url: 'file:///srv/lake' } } }, ['folder /srv/lake']],
  ['', { remotes: { db: { url: 'postgres://db/app?sslrootcert=/srv/ca' } } }, ['file /srv/ca']],
  [
    '',
    {
      listeners: [
        { type: 'unix', path: '/srv/io/s' },
        { type: 'ws', path: '/a/b' },
      ],
    },
    ['folder /srv/io'],
  ],
  ['SetCredentialEncrypted=pw:SECRET', {}, ['a new encryption of the credential pw']],
  ['ExecStartPre=/opt/fetch --token SECRET', {}, ['the program /opt/fetch']],
  ['Requires=a.service b.service', {}, ['the unit a.service', 'the unit b.service']],
  ['RequiresMountsFor=/mnt/ssd', {}, ['the disk for /mnt/ssd']],
  ['User=mqtt', {}, ['the user mqtt']],
  ['Environment="NODE_OPTIONS=-r agent"', {}, ['the modules that NODE_OPTIONS names']],
];
for (const [dropIn, config, expected] of rows) {
  test(`a backup covers ${JSON.stringify(dropIn || config)}`, { skip }, t => {
    deepEqual(dependencies(machine(t, dropIn), config), expected);
  });
}

test('a backup names the variable of a cloud login, without its value', t => {
  process.env.AWS_EXAMPLE = 'SECRET';
  new Fixture(t).defer(() => Reflect.deleteProperty(process.env, 'AWS_EXAMPLE'));
  ok(outsideNeeds('/nowhere.toml').includes('the variable AWS_EXAMPLE'));
});

test("a link into certbot's archive brings all that a renewal needs", { skip }, t => {
  const site = machine(t, '');
  const names = [
    'accounts/le/1/key.json',
    'archive/x/cert2.pem',
    'live/x/README',
    'renewal/x.conf',
  ];
  for (const name of [...names, 'archive/x/cert1.pem', 'renewal/y.conf']) site.write(name, '');
  fs.symlinkSync('../../archive/x/cert2.pem', site.path('live/x/cert.pem'));
  fs.symlinkSync('live/x/cert.pem', site.path('cert'));
  fs.symlinkSync('key', site.path('other'));
  const expected = [...names, 'live/x/cert.pem', 'cert'].map(name => `file @/${name}`);
  deepEqual(
    new Set(dependencies(site, { listeners: [{ cert: site.path('cert') }] })),
    new Set([...expected, 'certbot with its plugins and hooks']),
  );
  equal(certbotLink(site.path('cert')), 'live/x/cert.pem');
  equal(certbotLink(site.path('other')), undefined);
});

test('a certificate that setup has ordered brings the settings that copy it', { skip }, t => {
  const site = machine(t, '');
  const cert = '/etc/godwit/acme-cert.pem';
  site.write('etc/letsencrypt/renewal/godwit.conf', `renew_hook = cp a ${cert}`);
  site.write('etc/letsencrypt/renewal/web.conf', 'renew_hook = true');
  deepEqual(dependencies(site, { listeners: [{ cert }] }), [
    'file /etc/letsencrypt/renewal/godwit.conf',
    `file ${cert}`,
    'certbot with its plugins and hooks',
  ]);
});

for (const [closed, lacks] of [
  ['accounts/key.json', 0],
  ['cert', 1],
] as const) {
  test(`a backup beside certbot lacks ${lacks} files if it may not read ${closed}`, {
    skip,
  }, async t => {
    const site = new Fixture(t);
    for (const name of ['accounts/key.json', 'archive/x/cert1.pem', 'backup/data', 'godwit.toml'])
      site.write(name, '');
    fs.symlinkSync('archive/x/cert1.pem', site.path('cert'));
    const { readFileSync } = fs;
    replaceBuiltin(site, fs, {
      readFileSync(path: string, encoding: BufferEncoding) {
        if (path === site.path(closed))
          throw Object.assign(new Error('closed'), { code: 'EACCES' });
        return readFileSync(path, encoding);
      },
    } as object);
    const backup = { folder: site.path('backup'), installation: 'plain' };
    const changes: object = {
      listeners: [{ cert: site.path('cert') }],
      storage: { dataDir: site.folder, backup },
    };
    const leftOut = await saveInstallation(
      backup.folder,
      { ...defaultConfig, ...changes },
      site.path('godwit.toml'),
    );
    equal(leftOut.length, lacks, leftOut.join());
    const { needs } = (await readInstallationNote(backup.folder))!;
    equal(needs!.join().includes("certbot's own files"), lacks === 0);
  });
}
