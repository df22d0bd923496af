import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { loadConfig } from './load-config.ts';

test('~ is the home folder in paths only, unless a folder of that name holds the data', async t => {
  const [here, folder] = [process.cwd(), mkdtempSync(join(tmpdir(), 'godwit-home-'))];
  process.chdir(folder);
  t.after(() => {
    process.chdir(here);
    rmSync(folder, { recursive: true });
  });
  const set = ['storage.dataDir=~/data', 'shutdown.serverReference=~/data'];
  const { storage, shutdown } = await loadConfig({ set });
  assert.deepEqual([storage.dataDir, shutdown.serverReference], [`${homedir()}/data`, '~/data']);
  mkdirSync('~/data', { recursive: true });
  assert.equal((await loadConfig({ set })).storage.dataDir, `${homedir()}/data`);
  writeFileSync('~/data/godwit.json', '');
  assert.equal((await loadConfig({ set })).storage.dataDir, '~/data');
});
