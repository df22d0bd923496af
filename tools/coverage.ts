/** Runs the unit tests and prints the share of each package's lines that they reach. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const root = join(import.meta.dirname, '..');
const report = join(root, '.cache/lcov.info');

mkdirSync(join(root, '.cache'), { recursive: true });
const { status } = spawnSync(
  process.execPath,
  [
    '--conditions=godwit-source',
    '--test',
    '--test-isolation=none',
    '--experimental-test-coverage',
    '--test-coverage-include=packages/*/src/**',
    '--test-coverage-exclude=**/*.test.ts',
    '--test-coverage-exclude=packages/*/src/testing/**',
    ...['--test-reporter=dot', '--test-reporter-destination=stderr'],
    ...['--test-reporter=lcov', `--test-reporter-destination=${report}`],
    ...(process.argv.length > 2 ? process.argv.slice(2) : ['packages/*/src/**/*.test.ts']),
  ],
  { cwd: root, stdio: 'inherit' },
);

const records = readFileSync(report, 'utf8').matchAll(
  /^SF:packages\/([^/]+).*?^LH:(\d+)\nLF:(\d+)/gms,
);
console.log('package          lines  reached (of the files that the tests load)');
for (const [name, files] of Map.groupBy(records, ([, name]) => name)) {
  const sum = (column: number): number =>
    files.reduce((all, file) => all + Number(file[column]), 0);
  const percent = ((100 * sum(2)) / sum(3)).toFixed(1);
  console.log(`${name.padEnd(16)}${String(sum(3)).padStart(6)}${percent.padStart(7)} %`);
}
process.exitCode = status ?? 1;
