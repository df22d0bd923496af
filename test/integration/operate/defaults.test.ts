/** Every way to install gives a new installation the recommended defaults. */
import { deepEqual, equal, match } from 'node:assert/strict';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { run } from '@godwit/testkit/program';
import { parse, parseAllDocuments } from 'yaml';
import { godwit, Site } from '../../support/site.ts';

const shipped = (name: string): string =>
  readFileSync(join(import.meta.dirname, '../../../distribution', name), 'utf8');

/** Turns the paths of a container into those of a site. */
const localize = (site: Site, text: string): string =>
  text.replace(/\/(var\/lib|etc)\/godwit/g, `${site.folder}/$1`);

/** Runs the image's entry point on a data folder, with a broker that prints its variable. */
function startImage(site: Site, variables: string[] = [], args: string[] = []): Promise<string> {
  const script = shipped('entrypoint.sh').replaceAll('exec godwit', 'exec sh @/broker');
  for (const folder of ['var/lib', 'etc']) mkdirSync(site.path(folder), { recursive: true });
  site.write('broker', 'printf %s "$GODWIT_DEFAULTS"');
  const entry = site.write('entrypoint.sh', localize(site, script));
  return run('env', [...variables.map(text => localize(site, text)), 'sh', entry, ...args]);
}

function startPod(site: Site): Promise<string> {
  const set = parseAllDocuments(shipped('kubernetes/godwit.yaml')).at(-1)!.toJS();
  const { env, args } = set.spec.template.spec.containers[0];
  const variables = env.map(({ name, value }: Record<string, string>) => `${name}=${value}`);
  return startImage(site, variables, args);
}

/** Runs the service `secrets` of a cluster's Compose file, and then each node. */
async function startCluster(site: Site, file: string, config: string): Promise<unknown> {
  const { services } = parse(shipped(`cluster/${file}`), { merge: true });
  const { entrypoint = [], command } = services.secrets;
  mkdirSync(site.path('etc-nodes'), { recursive: true });
  site.write('etc/make-secrets.sh', localize(site, shipped('cluster/make-secrets.sh')));
  await run(
    'env',
    [...entrypoint, ...command].map(text => localize(site, text)),
  );
  const values = new Set();
  for (const { environment, command } of [services.a, services.b, services.c]) {
    const variables = Object.entries(environment).map(pair => pair.join('='));
    values.add(await startImage(site, variables, command));
  }
  return inToml(shipped(`cluster/${config}`)) ?? [...values].join();
}

/** The key counts only above the first table. */
const inToml = (text: string): unknown => /^defaults = "(.*)"$/m.exec(text.split(/^\[/m)[0])?.[1];

/** New and older installations use these files alike. */
const manifests: Record<string, (site: Site) => Promise<unknown>> = {
  "a cluster's Compose file": site => startCluster(site, 'compose.yaml', 'godwit.toml'),
  'the Compose file of machines': site => startCluster(site, 'machines.yaml', 'machines.toml'),
  'the manifest': startPod,
};

/** Each resolves with the value of the key `defaults`. The chart has its own tests. */
const ways: Record<string, (site: Site) => Promise<unknown> | unknown> = {
  async setup(site) {
    const flags = '--no-service --reach local --no-user --tls none --dir';
    await godwit(['setup', ...flags.split(' '), site.folder]);
    const file = site.path('godwit.toml');
    match(await godwit(['config', 'diff', file]), /auth\.unavailablePolicy: .* "close"/);
    return inToml(readFileSync(file, 'utf8'));
  },
  'the Debian package': () => inToml(shipped('debian/godwit.toml')),
  'the image': site => startImage(site),
  ...manifests,
};

for (const [name, install] of Object.entries(ways)) {
  test(`${name} gives the recommended defaults`, async t => {
    equal(await install(new Site(t)), '0.9');
  });
}

for (const [name, start] of Object.entries(manifests)) {
  test(`${name} keeps the defaults with which an installation has begun`, async t => {
    const [fresh, older] = [new Site(t), new Site(t)];
    await start(fresh);
    older.write('etc-nodes/token', 'secret');
    for (const site of [fresh, older]) site.write('var/lib/data/godwit.json', '');
    deepEqual([await start(fresh), await start(older), await start(older)], ['0.9', '0.7', '0.7']);
  });
}

test('a volume keeps the defaults with which it has begun', async t => {
  const [fresh, older] = [new Site(t), new Site(t)];
  fresh.write('var/lib/lost+found/file', '');
  await startImage(fresh);
  for (const site of [fresh, older]) site.write('var/lib/godwit.json', '');
  deepEqual([await startImage(fresh), await startImage(older)], ['0.9', '']);
  older.write('var/lib/defaults', '0.6\n');
  equal(await startImage(older), '0.6');
  equal(await startImage(fresh, ['GODWIT_DEFAULTS=']), '');
});

test('the defaults of a volume outlast a restore and a new configuration', async t => {
  const [old, next] = [new Site(t), new Site(t)];
  const defaults = await startImage(old);
  await old.start('[storage]\ndataDir = "@/var/lib"');
  await godwit(['store', 'backup', old.path('var/lib'), old.path('backup')]);
  await godwit(['store', 'restore', next.path('var/lib'), old.path('backup')]);
  equal(await startImage(next), defaults);
  next.write('etc/godwit.toml', '');
  equal(await startImage(next), defaults);
});

test("the defaults of the manifest's volume outlast a restore", async t => {
  const [old, next] = [new Site(t), new Site(t)];
  await startPod(old);
  await old.start('[storage]\ndataDir = "@/var/lib/data"');
  await godwit(['store', 'backup', old.path('var/lib/data'), old.path('backup')]);
  await godwit(['store', 'restore', next.path('var/lib/data'), old.path('backup')]);
  equal(await startPod(next), '0.9');
});
