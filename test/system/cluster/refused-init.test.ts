/** A `godwit cluster init` that fails leaves the single broker's files as they were. */
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { launcher, Site } from '../../support/site.ts';
import { natsProgram } from './nats-program.ts';

test('cluster init refuses a running broker and a temporary folder, and keeps no change', async () => {
  await using site = new Site();
  await site.start('[storage]\ndataDir = "@/data"\n');
  const file = join(site.folder, 'godwit.toml');
  const before = readFileSync(file, 'utf8');
  const args = [launcher, 'cluster', 'init', '-c', file, '--name', 'a', '--address', '127.0.0.1'];
  const env = { ...process.env, NATS_SERVER: natsProgram() };
  const expectRefusal = (stdout: RegExp, stderr: RegExp): Promise<void> =>
    rejects(promisify(execFile)(process.execPath, args, { env }), { code: 1, stdout, stderr });

  await expectRefusal(/^$/, /is in use by process \d+.*stop that broker first/);
  await site.stop();
  await expectRefusal(/Wrote .*undoing the changes/s, /temporary folder.*storage\.dataDir/);

  equal(readFileSync(file, 'utf8'), before);
  deepEqual(readdirSync(site.folder).sort(), ['data', 'godwit.toml']);
  equal(existsSync(join(site.dataDir, 'cluster')), false);
});
