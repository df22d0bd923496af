import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { loadConfig } from './load-config.ts';

test('~ is the home folder in paths only, unless a folder of that name holds the data', async t => {
  const fixture = new Fixture(t);
  const [here, folder] = [process.cwd(), fixture.folder];
  process.chdir(folder);
  fixture.defer(() => process.chdir(here));
  const set = ['storage.dataDir=~/data', 'shutdown.serverReference=~/data'];
  const { storage, shutdown } = await loadConfig({ set });
  assert.deepEqual([storage.dataDir, shutdown.serverReference], [`${homedir()}/data`, '~/data']);
  mkdirSync('~/data', { recursive: true });
  assert.equal((await loadConfig({ set })).storage.dataDir, `${homedir()}/data`);
  writeFileSync('~/data/godwit.json', '');
  assert.equal((await loadConfig({ set })).storage.dataDir, '~/data');
});
