/** The stages of the tests: their files, how they run, and which files a name stands for. */
import { existsSync, globSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join, relative, resolve } from 'node:path';

export const root: string = join(import.meta.dirname, '../..');

export interface Stage {
  readonly name: string;
  /** The command that installs the stage's needs and runs it. */
  readonly command: string;
  readonly patterns: readonly string[];
  /** The number of files that run at the same time. */
  readonly processes: number;
  /** Files follow each other in one process, which loads the sources only once. */
  readonly sharesProcess: boolean;
  /** A file hangs if no test starts or ends for this long. */
  readonly hangMs: number;
  /** The time that a file has, after its last test, to close what it has opened. */
  readonly closeMs: number;
}

const minuteMs = 60_000;
const cores = Math.min(8, availableParallelism());

const systems = {
  command: 'npm run test:systems',
  sharesProcess: false,
  // One step may build several Debian systems and an image, on a slow machine beside other tests.
  hangMs: 30 * minuteMs,
  closeMs: 2 * minuteMs,
};

export const stages: readonly Stage[] = [
  {
    name: 'unit',
    command: 'npm test',
    patterns: ['test/main-job/*.test.ts', 'tools/**/*.test.ts', 'packages/*/src/**/*.test.ts'],
    processes: cores,
    sharesProcess: true,
    hangMs: 2 * minuteMs,
    closeMs: 20_000,
  },
  {
    name: 'integration',
    command: 'npm run test:integration',
    patterns: ['packages/*/integration/**/*.test.ts', 'test/integration/**/*.test.ts'],
    // These tests often wait for other programs.
    processes: cores + 1,
    sharesProcess: false,
    hangMs: 10 * minuteMs,
    closeMs: minuteMs,
  },
  {
    name: 'systems',
    patterns: ['test/system/!(cluster)/**/*.test.ts'],
    // These tests wait for more than half of their time.
    processes: 4,
    ...systems,
  },
  { name: 'cluster', patterns: ['test/system/cluster/**/*.test.ts'], processes: 1, ...systems },
];

/**
 * These files run in `npm run trials -- long`, or when they are named. Each is dear, and its subject
 * seldom changes, or has a cheaper test in every run.
 */
export const longFiles: readonly string[] = [
  // They check a checker.
  'packages/conformance/integration/mutants.test.ts',
  'packages/simulator/integration/homes-mutants.test.ts',
  'packages/simulator/integration/simulate.test.ts',
  // The simulation covers their subjects.
  'packages/broker/integration/with-engine.test.ts',
  'test/system/logins/wrong-rules.test.ts',
  // They go through long times, every interruption, or every holder of memory.
  'packages/server/integration/large-messages.test.ts',
  'test/integration/operate/backup-installation.test.ts',
  'test/integration/operate/sixty-days.test.ts',
  'test/integration/operate/twenty-one-years.test.ts',
  'test/system/databases/failovers.test.ts',
  'test/system/databases/ledger.test.ts',
  'test/system/operate/memory.test.ts',
  // They build and install. Every run has the Debian package under systemd, the archives and a clone.
  'test/integration/old-node.test.ts',
  'test/system/install/chart.test.ts',
  'test/system/install/client-on-a-phone.test.ts',
  'test/system/install/client-projects.test.ts',
  'test/system/install/docker.test.ts',
  'test/system/install/packages.test.ts',
  'test/system/install/release.test.ts',
  'test/system/install/restore.test.ts',
  'test/system/install/systemd.test.ts',
  'test/system/native/sanitizers.test.ts',
  // They try further programs, servers or pages.
  'test/integration/dashboard/tenant-pages.test.ts',
  'test/integration/databases/sentinel-storage.test.ts',
  'test/system/client/other-servers.test.ts',
  'test/system/client/test-runners.test.ts',
  'test/system/clients/certificates.test.ts',
  'test/system/clients/crowd.test.ts',
  'test/system/dashboard/pages.test.ts',
  'test/system/remotes/company.test.ts',
  'test/system/remotes/examples.test.ts',
  'test/system/remotes/sparkplug-site.test.ts',
];

const isDue = (file: string): boolean =>
  Boolean(process.env.LONG_TRIALS) || !longFiles.includes(file);

/**
 * Whether `file` may run in a process that other files have used. Some warnings come only once in
 * a process, so a file that catches warnings needs a new one.
 */
export function mayFollowOthers(stage: Stage, file: string): boolean {
  return stage.sharesProcess && !readFileSync(resolve(root, file), 'utf8').includes('emitWarning');
}

const withSlashes = (path: string): string => path.replaceAll('\\', '/');

/** A stage's test files, as paths from the root. */
export function filesOf({ patterns }: Stage): string[] {
  return patterns.flatMap(pattern => globSync(pattern, { cwd: root }).map(withSlashes).sort());
}

/**
 * The files of the `chosen` stages that `names` stand for, or all of them if there is no name. A
 * name is a package, a folder, a file, or the end of a file's path. A file may be of any stage.
 * Without a name, only a long run has the `longFiles`.
 *
 * @param cwd the folder in which the user typed the names
 * @throws RangeError if a name stands for no file
 */
export function selectFiles(
  chosen: readonly Stage[],
  names: readonly string[],
  cwd: string = root,
): Map<Stage, string[]> {
  if (names.length === 0)
    return new Map(chosen.map(stage => [stage, filesOf(stage).filter(isDue)]));
  const all = stages.flatMap(stage => filesOf(stage).map(file => ({ stage, file })));
  const selected = names.flatMap(name => {
    const path = pathOf(name, cwd);
    const exact = all.filter(({ file }) => `/${file}`.endsWith(`/${path}`));
    const below = all.filter(({ file }) => path === '' || file.startsWith(`${path}/`));
    const found = [...exact, ...below.filter(({ stage }) => chosen.includes(stage))];
    if (found.length > 0) return found;
    throw new RangeError(
      below.length > 0
        ? `The tests in ${path} belong to another stage: ${below[0].stage.command} -- ${name}`
        : `No tests match "${name}". Name a package such as broker, a folder or a test file.`,
    );
  });
  const byStage = Map.groupBy(new Set(selected), ({ stage }) => stage);
  return new Map([...byStage].map(([stage, found]) => [stage, found.map(({ file }) => file)]));
}

function pathOf(name: string, cwd: string): string {
  const packageName = /^(?:@godwit\/)?([\w-]+)$/.exec(name)?.[1];
  const places = [
    ...(packageName === undefined ? [] : [join(root, 'packages', packageName)]),
    resolve(cwd, name),
    resolve(root, name),
  ];
  const place = places.find(path => existsSync(path));
  return withSlashes(place === undefined ? name : relative(root, place));
}
