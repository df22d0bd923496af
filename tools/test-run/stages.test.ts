import { deepEqual, ok, throws } from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { readTree } from '../tidy/tree.ts';
import { filesOf, longFiles, mayFollowOthers, root, selectFiles, stages } from './stages.ts';

const select = (names: string[], cwd?: string) =>
  [...selectFiles([stages[0]], names, cwd)].flatMap(([stage, files]) =>
    files.map(file => `${stage.name} ${file}`),
  );

test('every test file belongs to exactly one stage', () => {
  const files = [...readTree(root).keys()].filter(path => /\.test\.tsx?$/.test(path));
  deepEqual(stages.flatMap(filesOf).sort(), files.sort());
});

test('the name of a package selects only its own tests of the chosen stage', () => {
  const files = select(['transport']);
  ok(files.length > 0 && files.every(file => file.startsWith('unit packages/transport/src/')));
});

test('a file of any stage is found by its path or its name, and runs once', () => {
  const names = ['./integration/crash.test.ts', 'test/integration/crash.test.ts', 'hex.test.ts'];
  deepEqual(select(names, join(root, 'test')), [
    'integration test/integration/crash.test.ts',
    'unit packages/testkit/src/hex.test.ts',
  ]);
});

test('the long files exist, and only they are left out of a short run', () => {
  const selected = [...selectFiles(stages, []).values()].flat();
  const leftOut = stages.flatMap(filesOf).filter(file => !selected.includes(file));
  deepEqual(leftOut.sort(), process.env.LONG_TRIALS ? [] : longFiles.toSorted());
  deepEqual(select(['sixty-days.test.ts']), [
    'integration test/integration/operate/sixty-days.test.ts',
  ]);
});

test('a name that selects nothing is an error', () => {
  throws(() => select(['broker', 'borker']), /No tests match "borker"/);
  throws(() => select(['test/system/']), /npm run test:systems -- test\/system/);
});

test('a file that catches warnings does not follow others in their process', () => {
  const files = ['client-warnings', 'test-broker'].map(
    name => `packages/testing/src/${name}.test.ts`,
  );
  const [unit, integration] = stages.map(stage => files.map(file => mayFollowOthers(stage, file)));
  deepEqual({ unit, integration }, { unit: [false, true], integration: [false, false] });
});
