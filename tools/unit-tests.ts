/**
 * Runs the unit tests: the files are dealt out to several processes, each of which runs its share
 * without isolation; then comes one count of all. A process that ends without a count has failed.
 */
import { spawn } from 'node:child_process';
import { statfsSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';

const files = ['packages/*/src/**/*.test.ts', 'tools/**/*.test.ts'];

const root = join(import.meta.dirname, '..');
/** One process per core. More would only load the same sources more often. */
const shares = Math.min(8, availableParallelism());

/** A folder that Linux keeps in memory. */
const memoryFolder = '/dev/shm';
/** Free space needed in the memory folder; test servers preallocate files of 64 MiB. */
const roomBytesMin = 4 * 1024 ** 3;

/** The folder for temporary test files: in memory if possible, because a disk is slower. */
function folderForFiles(): string {
  try {
    const { bavail, bsize } = statfsSync(memoryFolder);
    return bavail * bsize >= roomBytesMin ? memoryFolder : tmpdir();
  } catch {
    return tmpdir();
  }
}

/** Matches a line of the test runner's summary, such as `ℹ pass 12`. */
const closingLine = /^ℹ (tests|suites|pass|fail|cancelled|skipped|todo|duration_ms) ([\d.]+)$/;

interface Outcome {
  readonly output: string;
  readonly counts: ReadonlyMap<string, number>;
  readonly isPassed: boolean;
}

/** @param share the number of this process's share of the files, starting at 1 */
async function run(share: number): Promise<Outcome> {
  const child = spawn(
    process.execPath,
    [
      '--conditions=godwit-source',
      // Tests make mostly short-lived objects, so put off major garbage collection.
      '--initial-old-space-size=1024',
      '--test',
      '--test-isolation=none',
      '--test-reporter=spec',
      `--test-shard=${share}/${shares}`,
      ...files,
    ],
    {
      cwd: root,
      env: {
        ...process.env,
        NODE_COMPILE_CACHE: join(root, '.cache/compiled'),
        TMPDIR: folderForFiles(),
        ...(process.stdout.isTTY && { FORCE_COLOR: '1' }),
      },
      stdio: ['ignore', 'pipe', 'pipe'],
    },
  );
  let said = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', text => {
      said += text;
    });
  }
  const { promise: ended, resolve } = Promise.withResolvers<string>();
  child.on('close', (code, signal) => resolve(signal ?? `exit code ${code}`));
  const end = await ended;

  const counts = new Map<string, number>();
  const lines = said.split('\n').filter(line => {
    const [, name, count] = closingLine.exec(stripVTControlCharacters(line)) ?? [];
    if (name !== undefined) counts.set(name, Number(count));
    return name === undefined;
  });
  const isCounted = counts.has('tests');
  if (!isCounted) lines.push(`✖ share ${share} of ${shares} of the tests broke off: ${end}`, '');
  return { output: lines.join('\n'), counts, isPassed: isCounted && end === 'exit code 0' };
}

const startMs = performance.now();
const outcomes = await Promise.all(
  Array.from({ length: shares }, async (_, index) => {
    const outcome = await run(index + 1);
    if (outcome.isPassed) process.stdout.write(outcome.output);
    return outcome;
  }),
);

const failed = outcomes.filter(({ isPassed }) => !isPassed);
for (const { output } of failed) process.stdout.write(output);
for (const name of ['tests', 'suites', 'pass', 'fail', 'cancelled', 'skipped', 'todo']) {
  const sum = outcomes.reduce((before, { counts }) => before + (counts.get(name) ?? 0), 0);
  console.log(`ℹ ${name} ${sum}`);
}
console.log(`ℹ duration_ms ${performance.now() - startMs}`);
if (failed.length > 0) process.exitCode = 1;
