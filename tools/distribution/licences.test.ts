import { deepEqual, throws } from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { collectLicences } from './licences.ts';

function folderWith(t: TestContext, files: Record<string, string | object>): string {
  const folder = new Fixture(t).folder;
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(
      join(folder, path),
      typeof content === 'string' ? content : JSON.stringify(content),
    );
  }
  return folder;
}

test('every package is listed, and each licence text stands once', t => {
  const folder = folderWith(t, {
    'package.json': { name: 'top', version: '1.0.0', license: 'MIT' },
    LICENSE: 'one text\n',
    'node_modules/@scope/a/package.json': { name: '@scope/a', version: '2.0.0' },
    'node_modules/@scope/a/COPYING': 'another text',
    'node_modules/@scope/a/license.js': 'code',
    'node_modules/@scope/a/esm/package.json': { type: 'module' },
    'node_modules/b/package.json': { name: 'b', version: '3.0.0', license: 'MIT' },
    'node_modules/b/licence.md': 'one text',
  });
  deepEqual(collectLicences(folder).split(/\n+=+\n/), [
    '@scope/a 2.0.0: see node_modules/@scope/a/COPYING\nb 3.0.0: MIT\ntop 1.0.0: MIT',
    'LICENSE\nnode_modules/b/licence.md\n\none text',
    'node_modules/@scope/a/COPYING\n\nanother text\n',
  ]);
});

test('a package without a licence is refused', t => {
  const folder = folderWith(t, { 'node_modules/a/package.json': { name: 'a', version: '1.0.0' } });
  throws(() => collectLicences(folder), /a 1\.0\.0 has no licence/);
});
