import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { noFileCycles, noFolderCycles } from './cycle-rules.ts';
import { SourceFile } from './source-file.ts';

const src = 'packages/p/src';
const sources = (texts: Record<string, string>) =>
  Object.entries(texts).map(([path, text]) => new SourceFile(`${src}/${path}`, text));

test('a type import closes a cycle between files', () => {
  const files = sources({
    'a.ts': "import './b.ts';",
    'b.ts': "export { c } from './c.ts';",
    'c.ts': "\nimport type { A } from './a.ts';",
  });
  deepEqual(noFileCycles(files), [
    `${src}/c.ts:2 imports ${src}/a.ts: reverse this import; it closes the cycle a.ts → b.ts → c.ts → a.ts`,
  ]);
});

test('two ways to one file are no cycle', () => {
  const files = sources({
    'a.ts': "import './b.ts'; import './c.ts';",
    'b.ts': "import './c.ts';",
  });
  deepEqual(noFileCycles(files), []);
});

test('a cycle between folders names the import against the main direction', () => {
  const files = sources({
    'low/a.test.ts': "import '../high/x.ts'; import '../high/y.ts';",
    'low/a.ts': "import '../high/x.ts';",
    'high/y.ts': "import '../low/b.ts'; import '../low/c.ts';",
  });
  deepEqual(noFileCycles(files), []);
  deepEqual(noFolderCycles(files), [
    `${src}/low/a.ts:1 imports ${src}/high/x.ts: reverse this import; it closes the cycle low → high → low`,
  ]);
});
