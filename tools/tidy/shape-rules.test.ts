import { deepEqual, equal, match } from 'node:assert/strict';
import { suite, test } from 'node:test';
import { fileHead, fileLength, folderSize, pathNames } from './shape-rules.ts';
import { SourceFile } from './source-file.ts';

const PATH = 'packages/broker/src/x.ts';

suite('shape rules', () => {
  test('fileLength allows 600 lines and no more', () => {
    deepEqual(fileLength(new SourceFile(PATH, 'f();\n'.repeat(600))), []);
    match(fileLength(new SourceFile(PATH, 'f();\n'.repeat(601)))[0], /601 lines, at most 600/);
    deepEqual(fileLength(new SourceFile('packages/a/api/b.d.ts', 'export {};\n'.repeat(601))), []);
  });

  test('fileHead asks for a comment before anything else', () => {
    deepEqual(fileHead(new SourceFile(PATH, '\n/** Owns x. */\nf();')), []);
    match(fileHead(new SourceFile(PATH, 'f();\n/** Owns x. */'))[0], /say at the head/);
    match(fileHead(new SourceFile(PATH, 'f();'))[0], /say at the head/);
    deepEqual(fileHead(new SourceFile(PATH, "export { a, type B } from './a.ts';")), []);
    deepEqual(fileHead(new SourceFile('packages/broker/src/x.test.ts', 'f();')), []);
  });

  test('folderSize counts the source files of each folder, without tests', () => {
    const files = (count: number, ending: string): [string, string][] =>
      Array.from({ length: count }, (_, at) => [`a/f${at}${ending}`, '']);
    deepEqual(folderSize(new Map([...files(28, '.ts'), ...files(5, '.test.ts')])), []);
    match(folderSize(new Map(files(29, '.ts')))[0], /^a: 29 files, at most 28/);
  });

  test('pathNames asks for kebab-case and for names that say something', () => {
    const names = (path: string): string[] => pathNames(new Map([[path, '']]));
    for (const path of ['packages/a/src/filter-tree.test.ts', 'x/mqtt5.ts', 'LICENSE.md']) {
      deepEqual(names(path), [], path);
    }
    for (const path of ['a/FilterTree.ts', 'a/filter_tree.ts', 'a/-x.mjs']) {
      match(names(path)[0], /kebab-case/, path);
    }
    for (const folder of ['utils', 'common', 'helpers', 'core', 'lib']) {
      match(names(`packages/a/${folder}/x.ts`)[0], /after what it holds/, folder);
    }
    equal(names('packages/a/src/core.ts').length, 0);
  });
});
