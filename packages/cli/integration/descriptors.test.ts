/** Commands read and write inherited file descriptors, although the launcher may restart Node. */
import { equal, match } from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { defaultConfig } from '@godwit/server';
import { godwit, launcher, ServerSite } from './harness.ts';

const skip = process.platform === 'linux' ? false : 'there is no /proc';

test('store import reads an inherited descriptor on a large machine', { skip }, async t => {
  const fixture = new ServerSite(t);
  const storage = { ...defaultConfig.storage, dataDir: fixture.path('data') };
  const server = await fixture.serveConfig({ storage });
  server.broker.publish('hall/light', 'ON', { qos: 1, retain: true });
  await server.close();
  await godwit('store', 'export', storage.dataDir, '--out', fixture.path('export')).outcome;
  fixture.write(
    'large.cjs',
    `process.constrainedMemory = require('os').totalmem = () => 2 ** 34;
    const fs = require('fs'), read = fs.readFileSync;
    fs.readFileSync = (...args) => args[0] === '/proc/self/cgroup' ? '' : read(...args);
    process.on('exit', () => console.error(...process.execArgv));`,
  );
  fixture.write('old.cjs', `Object.defineProperty(process.versions, 'node', { value: '20.0.0' });`);
  const rows = [
    ['large', '/dev/fd/3 3<export', false],
    ['large', '/proc/self/fd/11 11< <(cat export)', false],
    ['large', '/dev/fd/16 16<export', false],
    ['large', '<(cat export)', true],
    ['old', '/dev/fd/11 11< <(cat export)', false],
  ] as const;
  for (const [n, [machine, input, hasLargeHeap]] of rows.entries()) {
    const command = `exec "$0" -r ./${machine}.cjs "$1" store import new-${n} ${input}`;
    const args = ['-c', command, process.execPath, launcher];
    const options = { cwd: fixture.folder, timeout: 120_000, killSignal: 'SIGKILL' } as const;
    const { stdout, stderr } = await promisify(execFile)('bash', args, options);
    match(stdout + stderr, /took 1 record/, input);
    equal(stderr.includes('--max-old-space-size'), hasLargeHeap, input);
  }
});
