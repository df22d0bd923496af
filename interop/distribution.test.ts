/** What systems install: the Debian package, the image's recipe, and the manifests for Kubernetes. */
import { deepEqual, equal, match } from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, suite, type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { validate as lintDockerfile } from 'dockerfile-utils';
import { StatefulSet } from 'kubernetes-models/apps/v1/StatefulSet';
import { ConfigMap } from 'kubernetes-models/v1/ConfigMap';
import { Service } from 'kubernetes-models/v1/Service';
import {
  manifestsFile,
  plainManifests,
  type Resource,
  renderChart,
  renderResources,
  type Values,
} from '../tools/distribution/chart.ts';
import { isInstalled, Program, skipWhereMissing } from './support/program.ts';

const root = join(import.meta.dirname, '..');
const run = promisify(execFile);
const models = { ConfigMap, Service, StatefulSet };

function temporaryFolder(t: TestContext, parent: string): string {
  const folder = mkdtempSync(join(parent, 'godwit-distribution-'));
  t.after(() => rmSync(folder, { recursive: true }));
  return folder;
}

test('the recipe of the image has no fault', () => {
  const faults = lintDockerfile(readFileSync(join(root, 'distribution/Dockerfile'), 'utf8'));
  deepEqual(faults, []);
});

suite('for Kubernetes', { timeout: 120_000 }, () => {
  const variants: Values[] = [
    {},
    {
      config: '[[listeners]]\nhost = "0.0.0.0"\n',
      ports: { admin: 9090 },
      secretName: 'godwit',
      podAnnotations: { 'prometheus.io/scrape': 'true' },
      storage: { className: 'fast' },
      tolerations: [{ key: 'edge', operator: 'Exists', effect: 'NoSchedule' }],
    },
  ];

  test('what the chart makes is what a cluster knows, and nothing else', async t => {
    mkdirSync(join(root, '.cache'), { recursive: true });
    const folder = temporaryFolder(t, join(root, '.cache'));
    const typed: string[] = Object.keys(models).map(kind => {
      const group = kind === 'StatefulSet' ? 'apps/v1' : 'v1';
      return `import type { I${kind} } from 'kubernetes-models/${group}/${kind}';`;
    });
    for (const values of variants) {
      for (const resource of await renderResources(values)) {
        new models[resource.kind as keyof typeof models](resource as never).validate();
        // The schemas let unknown keys pass, a cluster drops them.
        typed.push(`(${JSON.stringify(resource)}) satisfies I${resource.kind};`);
      }
    }
    writeFileSync(join(folder, 'resources.ts'), typed.join('\n'));
    const options = { noEmit: true, strict: true, module: 'nodenext', skipLibCheck: true };
    writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions: options }));
    const { stdout } = await run('tsc', ['-p', folder]).catch(error => error);
    equal(stdout, '');
  });

  test('its configuration is one that the server takes', async t => {
    const [configMap] = await renderResources();
    const file = join(temporaryFolder(t, tmpdir()), 'godwit.toml');
    writeFileSync(file, (configMap as Resource & { data: Values }).data['godwit.toml'] as string);
    const bin = join(root, 'packages/cli/bin/godwit.js');
    match((await run(process.execPath, [bin, 'config', 'check', file])).stdout, /is valid/);
  });

  test('says after the installation where it is', async () => {
    const notes = (await renderChart()).get('NOTES.txt');
    match(notes ?? '', /^Godwit serves godwit\.default\.svc, ports 1883 \(mqtt\)\.\n/);
  });

  test('the manifests without Helm are the same: npm run manifests', async () => {
    equal(readFileSync(manifestsFile, 'utf8'), await plainManifests());
  });
});

const hasTools = isInstalled('dpkg-deb', '--version') && isInstalled('man', '--version');
const missing = skipWhereMissing(!hasTools && 'dpkg-deb or man is not installed');

suite('the Debian package', { timeout: 300_000, skip: missing }, () => {
  let folder = '';
  let archive = '';
  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'godwit-debian-'));
    const quick = { DPKG_DEB_COMPRESSOR_TYPE: 'gzip', DPKG_DEB_COMPRESSOR_LEVEL: '1' };
    const env = { ...process.env, ...quick };
    const tool = join(root, 'tools/debian-package.ts');
    archive = (await run(process.execPath, [tool, folder], { env })).stdout.trim();
    await run('dpkg-deb', ['--raw-extract', archive, join(folder, 'root')]);
  });
  after(() => rmSync(folder, { recursive: true }));

  test('serves from where it was unpacked, with the configuration that it brings', async () => {
    const command = join(folder, 'root/usr/bin/godwit');
    match((await run(command, ['--version'])).stdout, /^godwit \d/);
    const config = join(folder, 'root/etc/godwit/godwit.toml');
    const server = new Program(command, ['serve', '--config', config, '--port', '0']);
    const line = await server.line(/listening on mqtt:/);
    await new Program(command, ['probe', line.slice(line.indexOf('mqtt:'))]).finish();
    const lib = join(folder, 'root/usr/lib/godwit');
    match(
      readFileSync(join(lib, 'node_modules/@godwit/dashboard/dist/page/index.html'), 'utf8'),
      /<script/,
    );
    await server.stop('SIGTERM');
  });

  test('its scripts can be read by a shell, its manual by man', async () => {
    for (const script of ['postinst', 'prerm', 'postrm']) {
      await run('sh', ['-n', join(folder, 'root/DEBIAN', script)]);
    }
    const manual = join(root, 'distribution/godwit.1');
    equal((await run('man', ['--warnings', '-l', '-Tutf8', manual])).stderr, '');
  });

  test('everything belongs to root, and what people change is theirs', async () => {
    const { stdout } = await run('dpkg-deb', ['--contents', archive], { maxBuffer: 1e8 });
    deepEqual(
      stdout.split('\n').filter(line => line !== '' && !line.includes(' root/root ')),
      [],
    );
    const conffiles = readFileSync(join(folder, 'root/DEBIAN/conffiles'), 'utf8');
    equal(conffiles, '/etc/godwit/godwit.toml\n');
  });
});
