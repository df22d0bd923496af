import { deepEqual, ok, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { mosquittoHash } from '@godwit/auth/internal';
import { systemClock } from '@godwit/runtime';
import { Fixture } from '@godwit/testkit/fixture';
import { checkConfig } from '../config/check.ts';
import { defaultConfig } from '../config/config.ts';
import { readAcl, withParsedFiles } from '../config/files/security-files.ts';
import { Layers } from '../config/layers.ts';
import { watchFiles } from './file-changes.ts';
import { Security } from './security.ts';

const lineCount = 5000;
const rule = (at: number): string => `[[rules]]\nallow = "publish"\ntopics = "dev-${at}"\n`;

/** Counts the turns of the event loop during `work`. */
async function turnsDuring(work: Promise<unknown>): Promise<number> {
  const ended = work.then(() => true);
  const turn = () => new Promise(go => systemClock.defer(() => go(false)));
  let turns = 0;
  while (!(await Promise.race([ended, turn()]))) turns += 1;
  return turns;
}

test('a check, a new configuration and a reload parse large files in turns', async t => {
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
  const ways = [() => checkConfig(layers), () => security.use(config), () => security.reload()];
  for (const [at, way] of ways.entries()) {
    write(at + 1);
    const turns = await turnsDuring(way());
    // Each of the three files takes at least fifty turns.
    ok(turns > 140, `way ${at} gave ${turns} turns`);
  }
  const changes = changesOf();
  ok((await turnsDuring(changes)) > 320);
  deepEqual(
    (await changes).map(({ kind, after }) => `${kind} ${after === null ? 'gone' : 'new'}`),
    ['users gone', 'users new', 'rules gone', 'rules new'].flatMap(one => [one, one, one]),
  );
});

test('a file of rules in TOML is parsed in turns, and only once', async t => {
  const file = new Fixture(t).write(
    'rules.toml',
    Array.from({ length: 5000 }, (_, at) => rule(at)).join(''),
  );
  const acl = { ...defaultConfig.acl, file };
  const reading = withParsedFiles({ authenticators: [], acl }, () => [readAcl(acl), readAcl(acl)]);
  ok((await turnsDuring(reading)) > 2);
  const [first, second] = await reading;
  deepEqual([first!.rules[1999].place, second === first], [`${file}:5998`, true]);
});

test('a file that changes during its parse is parsed again in turns', async t => {
  const fixture = new Fixture(t);
  const write = (first: number): string =>
    fixture.write('rules.toml', Array.from({ length: 1000 }, (_, at) => rule(first + at)).join(''));
  const acl = { ...defaultConfig.acl, file: write(0) };
  const read = () => withParsedFiles({ authenticators: [], acl }, () => readAcl(acl));
  const once = await turnsDuring(read());
  write(1);
  const reading = read();
  write(2);
  ok((await turnsDuring(reading)) > 1.8 * once);
  deepEqual((await reading)!.rules[0].topics, ['dev-2']);
});

for (const [end, expected] of [
  ['[[rules]]\nallow = "fly"\ntopics = "a"', /:1804: rules\.600: /],
  ['[[rules]]\nallow = ', /:1804:\d+: not TOML/],
  ['[groups]\nb = ["bob"]', /:1803: \[groups\] is defined twice/],
  ['[other]', /:1803: there is no other/],
] as const) {
  test(`an error behind 600 rules has its place in the whole file: ${expected.source}`, t => {
    const rules = Array.from({ length: 600 }, (_, at) => rule(at)).join('');
    const file = new Fixture(t).write('rules.toml', `[groups]\na = ["ada"]\n${rules}${end}`);
    throws(() => readAcl({ ...defaultConfig.acl, file }), expected);
  });
}
