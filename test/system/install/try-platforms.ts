/**
 * `node try-platforms.ts FOLDER`: runs a release's archives on Node for Windows under Wine, and the
 * Debian package for arm64 under QEMU. Needs root on Debian 12 for x64.
 */
import { match } from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { version } from '../../../tools/distribution/workspace.ts';
import { debianProgram } from '../../support/install.ts';
import { windowsNode } from '../../support/platforms/windows-node.ts';
import { root, Shell } from './shell.ts';

const job = 'platform-job.mjs';

async function project(fixture: Fixture): Promise<Shell> {
  const shell = new Shell(fixture.folder, undefined, { DPKG_DEB_COMPRESSOR_TYPE: 'none' });
  const archives = ['godwit', 'godwit-client'].map(name =>
    join(process.argv[2], `${name}-${version}.tgz`),
  );
  shell.write('package.json', {});
  await shell.run('npm', 'install', '--offline', ...archives);
  cpSync(join(import.meta.dirname, job), fixture.path(job));
  return shell;
}

test('the archives, on Node for Windows', async t => {
  const fixture = new Fixture(t);
  await project(fixture);
  match(await windowsNode(fixture, [job]), /200 messages arrived on win32 x64/);
});

test('the Debian package for arm64, with its native sockets', async t => {
  debianProgram('qemu-aarch64', 'qemu-user');
  // The compiler for C++ brings the C compiler, and the libraries that Node needs.
  debianProgram('aarch64-linux-gnu-g++', 'g++-aarch64-linux-gnu');
  const shell = await project(new Fixture(t));
  const file = await shell.run('node', join(root, 'tools/debian-package.ts'), '.', '--arch=arm64');
  await shell.run('dpkg-deb', '--extract', file, '.');
  const lib = 'usr/lib/godwit';
  const qemu = ['qemu-aarch64', '-cpu', 'cortex-a72', '-L', '/usr/aarch64-linux-gnu'] as const;
  // With these options the launcher does not start Node anew, which would need binfmt_misc.
  const heap = [
    '--max-semi-space-size=4',
    '--initial-old-space-size=64',
    '--max-old-space-size=2048',
  ];
  const node = [...qemu, `${lib}/node`, ...heap];
  const godwit = [...node, `${lib}/node_modules/godwit/bin/godwit.js`];
  const output = await shell.run(
    'env',
    'GODWIT__LISTENERS__0__DRIVER=native',
    ...node,
    job,
    ...godwit,
  );
  match(output, /200 messages arrived on linux arm64/);
  match(await shell.run(...qemu, `${lib}/nats-server`, '--version'), /v2\./);
});
