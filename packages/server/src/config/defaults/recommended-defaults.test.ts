import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { configDiff } from '../config-diff.ts';
import { readConfig } from '../load-config.ts';
import { readSources } from '../read-sources.ts';

const full = `storage.dataDir = "data"
remotes.app.url = "postgres://127.0.0.1/app"
cluster = { name = "plant", node = "a", link = "127.0.0.1:1884" }
authenticators = [
  { type = "store" },
  { type = "sql", remote = "app", query = "select * from users where username = \${username}" },
  { type = "ldap", url = "ldaps://127.0.0.1", userDn = "uid=%u" },
]
`;

function read(text: string, environment = {}): ReturnType<typeof readSources> {
  return readSources(
    { file: 'a.toml', environment, set: [], firstListener: {}, storage: {} },
    text,
  );
}

/** The values that the key changes. A configuration without it must list those of the newest set. */
async function changesIn(
  text: string,
  environment = {},
  version = '0.9',
): Promise<Record<string, unknown>> {
  const before = await read(text, environment);
  const after = await read(`defaults = "${version}"\n${text}`, environment);
  const changes = configDiff(before.config, { ...after.config, defaults: undefined });
  const values = Object.fromEntries(changes.map(({ path, after }) => [path, after]));
  if (version === '0.9')
    deepEqual(
      Object.fromEntries(before.recommended!.map(({ key, value }) => [key, value])),
      values,
    );
  equal(after.recommended, undefined);
  return values;
}

test('the set 0.6 is released, and never changes', async () => {
  deepEqual(await changesIn(full, {}, '0.6'), {
    'auth.unavailablePolicy': 'close',
    'auth.storedRights': true,
    'authenticators.1.recheck': true,
    'shutdown.notify': false,
    'topics.controlCharacters': 'refuse',
    'storage.downtimeDaysMax': 90,
    'cluster.willGraceSeconds': 30,
  });
});

for (const [text, key, environment] of [
  ['', 'cluster.willGraceSeconds'],
  ['auth = { storedRights = false }', 'auth.storedRights'],
  ['shutdown.notify = true', 'shutdown.notify'],
  ['shutdown.serverReference = "other:1883"', 'shutdown.notify'],
  [full.replace('node =', 'willGraceSeconds = 0, node ='), 'cluster.willGraceSeconds'],
  [full.replace('remote =', 'recheck = false, remote ='), 'authenticators.1.recheck'],
  ['', 'shutdown.notify', { GODWIT__SHUTDOWN__NOTIFY: 'true' }],
  ['', 'topics.controlCharacters', { GODWIT_CONTROL_CHARACTERS: 'allow' }],
] as const) {
  test(`${key} stays as it is with ${JSON.stringify(environment ?? text.slice(0, 40))}`, async () => {
    const changes = await changesIn(text, environment);
    deepEqual([changes[key], changes['auth.unavailablePolicy']], [undefined, 'close']);
  });
}

test('the variable of the image gives the key its value, and is named as the source', async () => {
  const { config, places } = await readConfig({ environment: { GODWIT_DEFAULTS: '0.6' } });
  equal(config.auth.unavailablePolicy, 'close');
  equal(places.get('auth.unavailablePolicy'), 'defaults at GODWIT_DEFAULTS');
  equal((await read('', { GODWIT_DEFAULTS: '' })).config.defaults, undefined);
});

test('a wrong value or a wrong place is named', async () => {
  await rejects(
    read('defaults = 0.6'),
    /a\.toml:1: defaults is 0\.6; expected "0\.6".*; put it in quotes/,
  );
  await rejects(read('defaults = 0.5'), /"0\.9"$/);
  await rejects(read('', { GODWIT_DEFAULTS: '9.9' }), /GODWIT_DEFAULTS: defaults is "9\.9"/);
  await rejects(read('defaults = "0.6"\nauth = 1\nauthenticators = [2]'), /auth is 1; expected/);
  await rejects(read('[auth]\ndefaults = "0.6"'), /auth\.defaults; .*above the first table/);
});

test('the set 0.7 adds to the set 0.6, and a written key still wins', async () => {
  const { config } = await read('defaults = "0.7"');
  deepEqual([config.delivery.sharedStrategy, config.auth.unavailablePolicy], ['balanced', 'close']);
  const own = await read('defaults = "0.7"\ndelivery.sharedStrategy = "sticky-topic"');
  equal(own.config.delivery.sharedStrategy, 'sticky-topic');
});

test('the set 0.9 is the set 0.8 without the slow start of workers', async () => {
  const { 'delivery.workerSilenceSeconds': seconds, ...others } = await changesIn(full, {}, '0.8');
  deepEqual([seconds, await changesIn(full)], [60, others]);
});
