/**
 * Measures docs/internals/performance.md on the installed command, in about 45 minutes. The page
 * is updated after each step, so an aborted run keeps its finished tables.
 *
 *     npm run bench -- performance-page [STEP…] [--baseline FOLDER] [--quick]
 *
 * `--baseline` adds another version to the output, but not to the page. `--quick` only tries whether
 * the steps work, and leaves the page alone.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { installedCommand } from '../support/installed.ts';
import { resultsFolder } from '../support/results.ts';
import { rewriteTables } from './page-tables.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { baseline: { type: 'string' }, quick: { type: 'boolean', default: false } },
});
const baseline = values.baseline === undefined ? [] : ['--baseline', values.baseline];
const quick = values.quick ? ['--quick'] : [];
const peers = 'mosquitto,flashmq';

/** The arguments for the suite. */
function suite(
  names: string,
  against: string,
  rounds: number,
  seconds = 0.8,
  warmUp = 0.2,
): string[] {
  const times = ['--warmup', `${warmUp}`, '--seconds', `${seconds}`, '--rounds', `${rounds}`];
  return [
    ...names.split(' '),
    '--against',
    against,
    '--markdown',
    ...(values.quick ? quick : times),
  ];
}

/** The arguments of each step, by the name of its result. The most important steps come first. */
const steps: Readonly<Record<string, readonly string[]>> = {
  'connected-fleet': ['connected-fleet', 'mix', ...quick, ...baseline],
  'fleet-habits': ['connected-fleet', 'habits', ...quick, ...baseline],
  'waking-fleet': ['waking-fleet', ...quick, ...baseline],
  'sleeping-fleet': ['sleeping-fleet', 'mosquitto', values.quick ? '1000' : '100000'],
  'installed-house': ['installed-house', ...quick, ...baseline],
  features: [...suite('v5-1k v5-20k v5-bulk', `all-on,${peers}`, 5), ...baseline],
  house: [...suite('house house-kilobyte', 'all-on,mosquitto/tuned', 5, 2), ...baseline],
  'durable-publisher': ['durable-publisher', ...quick, ...baseline],
  everyday: [...suite('kilobyte pairs-unbatched qos1-durable pairs qos1', peers, 5), ...baseline],
  fleet: [
    ...suite('million-topics million-long-topics pictures quiet-pairs quiet-group', peers, 3, 2, 1),
    ...baseline,
  ],
  'small-machine': ['small-machine', ...quick],
  others: [
    ...suite('shared visit tls-pairs-unbatched fan-out ws-pairs tls-connect ws-connect', peers, 3),
    ...baseline,
  ],
  queues: suite('queues', 'mosquitto/tuned', 1),
  idle: suite('idle tls-idle', 'mosquitto/tuned', 1),
  'tls-storm': suite('tls-storm', 'mosquitto/tuned', 3, 2),
  subscriptions: suite('subscriptions', 'mosquitto/tuned', 1),
  streams: ['streams', '--gigabytes', '0', '--messages', values.quick ? '10000' : '200000'],
  jvm: suite('pairs-unbatched pairs', 'hivemq', 3),
};

const unknown = positionals.find(name => !(name in steps));
if (unknown !== undefined) {
  throw new Error(`there is no step '${unknown}'; expected ${Object.keys(steps).join(', ')}`);
}
const env = { ...process.env, GODWIT_BENCH_COMMAND: await installedCommand() };
const run = [...process.execArgv, join(import.meta.dirname, '../run.ts')];
const names = positionals.length > 0 ? positionals : Object.keys(steps);
for (const name of names) rmSync(join(resultsFolder, `${name}.json`), { force: true });
for (const name of names) {
  const args = steps[name].includes('--against') ? [...steps[name], '--save', name] : steps[name];
  const sinceMs = performance.now();
  const child = spawn(process.execPath, [...run, ...args], { env, stdio: 'inherit' });
  const stop = (): void => void child.kill();
  process.once('exit', stop);
  const [status] = await once(child, 'exit');
  process.off('exit', stop);
  const seconds = Math.round((performance.now() - sinceMs) / 1000);
  console.log(`\nstep ${name} ${status === 0 ? 'took' : 'FAILED after'} ${seconds} s\n`);
  if (status !== 0) process.exitCode = 1;
  if (status !== 0 || values.quick) rmSync(join(resultsFolder, `${name}.json`), { force: true });
  else rewriteTables();
}
