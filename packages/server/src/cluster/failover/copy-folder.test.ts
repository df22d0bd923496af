import { deepEqual } from 'node:assert/strict';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { removeOtherCopies } from './copy-folder.ts';

test('the copies of removed homes are deleted, even unfinished ones, and nothing else', async t => {
  const fixture = new Fixture(t);
  const dataDir = fixture.folder;
  const marked = ['copy', 'copy-2', 'copy-of-home-1', 'copy-of-home-2'];
  for (const name of [...marked, 'copy-of-home-2.new', 'copy-of-home-3']) {
    mkdirSync(join(dataDir, name));
    writeFileSync(join(dataDir, name, 'godwit.json'), '{}');
    if (marked.includes(name)) writeFileSync(join(dataDir, name, 'cluster-id'), 'id\n');
  }
  await removeOtherCopies(dataDir, ['0', '1']);
  deepEqual(readdirSync(dataDir).sort(), ['copy', 'copy-2', 'copy-of-home-1', 'copy-of-home-3']);
});
