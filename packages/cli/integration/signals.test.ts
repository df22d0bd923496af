/** Signals that reach `godwit` while it starts and while it runs. */
import { doesNotMatch, equal } from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { open, rm, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { run } from '@godwit/testkit/program';
import { godwit, launcher } from './harness.ts';

test('SIGHUP, SIGUSR1 and SIGUSR2 do no harm during the start', { timeout: 900_000 }, async t => {
  const fixture = new Fixture(t);
  const { folder } = fixture;
  // A named pipe holds the start at the moment when the configuration is read.
  const file = join(folder, 'godwit.toml');
  execFileSync('mkfifo', [file]);
  const serving = fixture.own(godwit('serve', '--config', file, '--port', '0'));
  const pipe = fixture.own(await open(file, 'w'));
  for (const signal of ['SIGUSR1', 'SIGUSR2', 'SIGHUP'] as const) serving.kill(signal);
  await rm(file);
  await writeFile(file, '');
  await pipe.close();
  await serving.says(/configuration was read again/);
  serving.kill('SIGTERM');
  const { code, stderr } = await serving.outcome;
  equal(code, 0);
  doesNotMatch(stderr, /Debugger|inspector/);
});

const container = ['--map-root-user', '--pid', '--kill-child'];
const skip = spawnSync('unshare', [...container, 'true']).status !== 0 && 'needs namespaces';

for (const [signal, code] of [
  ['SIGINT', 130],
  ['SIGTERM', 143],
] as const) {
  test(`${signal} ends a waiting command that is a container's first process`, {
    skip,
  }, async t => {
    const fixture = new Fixture(t);
    const silent = fixture.own(createServer(socket => socket.on('error', () => {}).resume()));
    await once(silent.listen(0, '127.0.0.1'), 'listening');
    const url = `mqtt://127.0.0.1:${(silent.address() as AddressInfo).port}`;
    const probe = [process.execPath, launcher, 'probe', url, '--timeout', '60'];
    const unshare = fixture.spawn('unshare', [...container, ...probe]);
    await once(silent, 'connection');
    process.kill(Number(await run('pgrep', ['-P', `${unshare.process.pid}`])), signal);
    equal((await unshare.outcome).code, code);
  });
}
