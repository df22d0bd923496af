/** A program that uses the types of MQTT.js still compiles after its import is changed. */
import { deepEqual, notEqual } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';

const modules = join(import.meta.dirname, '../..', 'node_modules');

test('a typed program compiles with one changed import', t => {
  const fixture = new Fixture(t);
  const { folder } = fixture;
  symlinkSync(modules, join(folder, 'node_modules'));
  const theirs = readFileSync(join(import.meta.dirname, 'programs', 'typed.ts'), 'utf8');
  const ours = theirs.replace("from 'mqtt';", "from '@godwit/client/mqttjs';");
  notEqual(ours, theirs);
  writeFileSync(join(folder, 'theirs.mts'), theirs);
  writeFileSync(join(folder, 'ours.mts'), ours);
  const args = `--strict --noEmit --skipLibCheck --module nodenext --types node --lib esnext,dom
    --customConditions godwit-source --allowImportingTsExtensions theirs.mts ours.mts`.split(/\s+/);
  const { status, stdout } = spawnSync(join(modules, '.bin', 'tsc'), args, {
    cwd: folder,
    encoding: 'utf8',
  });
  deepEqual({ status, stdout }, { status: 0, stdout: '' });
});
