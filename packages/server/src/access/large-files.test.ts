import { deepEqual, ok, rejects } from 'node:assert/strict';
import { mkdirSync, renameSync, rmSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { mosquittoHash } from '@godwit/auth/internal';
import { systemClock } from '@godwit/runtime';
import { Fixture } from '@godwit/testkit/fixture';
import { checkConfig } from '../config/check.ts';
import { defaultConfig } from '../config/config.ts';
import { readAcl } from '../config/files/security-files.ts';
import { Layers } from '../config/layers.ts';
import { mapMosquittoConf } from '../config/mosquitto-conf/mosquitto-conf.ts';
import { confLines } from '../config/mosquitto-conf/read-conf.ts';
import { watchFiles } from './file-changes.ts';
import { Security } from './security.ts';

const lineCount = 5000;
const rule = (at: number): string => `[[rules]]\nallow = "publish"\ntopics = "dev-${at}"\n`;

/** Calls `onTurn` in each turn of the event loop during `work`. */
async function during<T>(work: Promise<T>, onTurn: () => void): Promise<T> {
  const ended = work.then(() => true);
  const turn = () => new Promise(go => systemClock.defer(() => go(false)));
  while (!(await Promise.race([ended, turn()]))) onTurn();
  return work;
}

/** Counts the turns that `work` gives away. Those in which it waits for a file do not count. */
async function turnsDuring(t: TestContext, work: () => Promise<unknown>): Promise<number> {
  const { mock } = t.mock.method(systemClock, 'defer');
  await work();
  const turns = mock.callCount();
  mock.restore();
  return turns;
}

test('a check, a mosquitto.conf, a new configuration and a reload parse large files in turns', async t => {
  const fixture = new Fixture(t);
  const hash = await mosquittoHash('secret');
  const write = (first: number): string[] => {
    const names = Array.from({ length: lineCount }, (_, at) => `dev-${first + at}`);
    const rules = names.map(name => `topic ${name}\n`).join('');
    const users = names.map(name => `${name}:${hash}\n`).join('');
    return [
      fixture.write('users', users),
      fixture.write('acl', rules),
      fixture.write('own', rules),
    ];
  };
  const [file, mosquittoFile, mosquittoAclFile] = write(0);
  const layers = new Layers();
  layers.set(['authenticators'], [{ type: 'password', file }], 'test');
  layers.set(['acl'], { mosquittoFile }, 'test');
  layers.set(['listeners'], [{ name: 'own', mosquittoAclFile }], 'test');
  const config = await checkConfig(layers);
  const security = await Security.open(config);
  const changesOf = watchFiles(security);
  const conf = `per_listener_settings true
listener 1
password_file ${file}
acl_file ${mosquittoFile}
listener 2
acl_file ${mosquittoAclFile}`;
  const ways = [
    () => checkConfig(layers),
    () => mapMosquittoConf(confLines('a.conf', conf), '/data', {}),
    () => Security.open(config),
    () => security.reload(),
  ];
  for (const [at, way] of ways.entries()) {
    write(at + 1);
    const turns = await turnsDuring(t, way);
    // Each of the three files takes at least fifty turns.
    ok(turns > 140, `way ${at} gave ${turns} turns`);
  }
  ok((await turnsDuring(t, changesOf)) > 320);
  deepEqual(
    (await changesOf()).map(({ kind, after }) => `${kind} ${after === null ? 'gone' : 'new'}`),
    ['users gone', 'users new', 'rules gone', 'rules new'].flatMap(one => [one, one, one, one]),
  );
});

test('a file of rules in TOML is parsed in turns, and only once', async t => {
  const file = new Fixture(t).write(
    'rules.toml',
    Array.from({ length: 5000 }, (_, at) => rule(at)).join(''),
  );
  const acl = { ...defaultConfig.acl, file };
  ok((await turnsDuring(t, () => readAcl(acl))) > 50);
  const first = await readAcl(acl);
  deepEqual([first!.rules[1999].place, (await readAcl(acl)) === first], [`${file}:5998`, true]);
});

const rulesFrom = (first: number, count = lineCount): string =>
  Array.from({ length: count }, (_, at) => rule(first + at)).join('');
const firstTopic = (security: Security): string => security.rules![0].topics[0];

test('a file that changes in every turn is parsed as it was read, and never in one piece', async t => {
  const fixture = new Fixture(t);
  const acl = { ...defaultConfig.acl, file: fixture.write('rules.toml', rule(0)) };
  const security = await Security.open({ ...defaultConfig, acl });
  let count = 0;
  const change = () => renameSync(fixture.write('next', rulesFrom(++count, 500)), acl.file);
  change();
  deepEqual(await during(security.reload(), change), []);
  // A parse of 500 rules and their index takes ten turns.
  ok(Number(firstTopic(security).slice(4)) <= count - 9);
});

test('a slow reload does not bring back the rules of the configuration before', async t => {
  const fixture = new Fixture(t);
  const config = (name: string, text: string) => ({
    ...defaultConfig,
    acl: { ...defaultConfig.acl, file: fixture.write(name, text) },
  });
  const security = await Security.open(config('old.toml', rule(0)));
  fixture.write('old.toml', rulesFrom(1));
  const reload = security.reload();
  await security.use(config('new.toml', rule(7)));
  await reload;
  deepEqual([security.rules!.length, firstTopic(security)], [1, 'dev-7']);
});

test('new users and their rules come into force together', async t => {
  const fixture = new Fixture(t);
  const hash = await mosquittoHash('secret');
  const layers = new Layers();
  layers.set(
    ['authenticators'],
    [{ type: 'password', file: fixture.write('users', `a:${hash}`) }],
    'test',
  );
  layers.set(['acl'], { file: fixture.write('rules.toml', rule(0)) }, 'test');
  const security = await Security.open(await checkConfig(layers));
  fixture.write('users', `b:${hash}`);
  fixture.write('rules.toml', rulesFrom(1));
  const seen = new Set<string>();
  const look = () => seen.add(`${[...security.passwordFiles[0].names()]} ${firstTopic(security)}`);
  await during(security.reload(), look);
  deepEqual([...look()], ['a dev-0', 'b dev-1']);
});

test('each file that cannot be read is named in its error', async t => {
  const fixture = new Fixture(t);
  const files = [fixture.write('users', ''), fixture.write('rules.toml', rule(0))];
  const layers = new Layers();
  layers.set(['authenticators'], [{ type: 'password', file: files[0] }], 'test');
  layers.set(['acl'], { file: files[1] }, 'test');
  const security = await Security.open(await checkConfig(layers));
  for (const file of files) {
    rmSync(file);
    mkdirSync(file);
  }
  const errors = await security.reload();
  deepEqual(
    errors.map(error => /(users|rules\.toml).* is a folder, not a file$/.exec(error)?.[1]),
    ['users', 'rules.toml'],
  );
});

for (const [end, expected] of [
  ['[[rules]]\nallow = "fly"\ntopics = "a"', /:1804: rules\.600: /],
  ['[[rules]]\nallow = ', /:1804:\d+: not TOML/],
  ['[groups]\nb = ["bob"]', /:1803: \[groups\] is defined twice/],
  ['[other]', /:1803: there is no other/],
] as const) {
  test(`an error behind 600 rules has its place in the whole file: ${expected.source}`, async t => {
    const rules = Array.from({ length: 600 }, (_, at) => rule(at)).join('');
    const file = new Fixture(t).write('rules.toml', `[groups]\na = ["ada"]\n${rules}${end}`);
    await rejects(readAcl({ ...defaultConfig.acl, file }), expected);
  });
}
