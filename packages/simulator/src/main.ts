/** The command `npm run simulate`. Ends with 1 when something was wrong, saying with which seed. */

import { execFileSync, fork } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { systemRandom } from '@godwit/runtime';
import { marks, watchMarks } from './marks.ts';
import { simulate } from './simulate.ts';
import { allSwitches } from './swarm.ts';

const usage = `usage: npm run simulate -- [--seed N | --seeds A..B | --commit COUNT | --new COUNT] [--marks] [--steps M] [--homes N] [--only NAME,…] [--verbose]
--commit takes seeds that follow from the committed packages, and --new takes random ones.
--marks reports the rare paths that were reached, and fails if one was not.
--only takes: ${allSwitches.join(', ')}`;

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    seeds: { type: 'string' },
    commit: { type: 'string' },
    new: { type: 'string' },
    marks: { type: 'boolean', default: false },
    steps: { type: 'string', default: '200' },
    homes: { type: 'string' },
    only: { type: 'string' },
    verbose: { type: 'boolean', default: false },
  },
});
const [first, last = first] = seedRange();
const steps = Number(values.steps);
const homes = values.homes === undefined ? undefined : Number(values.homes);
const switches = values.only?.split(',').filter(name => name !== '');
const isKnown = switches?.every(name => allSwitches.includes(name)) ?? true;
if (!isKnown || ![first, last, steps, homes ?? 1].every(Number.isSafeInteger))
  throw new TypeError(usage);

/**
 * A simulated process that was killed leaves memory behind, so a long run uses many real ones. Each of
 * those compiles all code again, which costs as much as ten seeds.
 */
const seedsPerProcess = Math.max(
  20,
  Math.min(100, Math.ceil((last - first + 1) / availableParallelism())),
);
const reached = new Set<string>();

function seedRange(): number[] {
  const count = values.commit ?? values.new;
  if (values.seeds !== undefined || count === undefined)
    return (values.seeds ?? values.seed).split('..').map(Number);
  const treeOfPackages = (): string =>
    execFileSync('git', ['rev-parse', 'HEAD:packages'], { encoding: 'utf8' });
  const number = values.new
    ? systemRandom.uint32()
    : Number.parseInt(treeOfPackages().slice(0, 8), 16);
  const start = number % 2_000_000_000;
  console.log(`seeds ${start}..${start + Number(count) - 1}`);
  return [start, start + Number(count) - 1];
}

/** Runs all seeds in this process. @returns how many have failed */
async function runHere(): Promise<number> {
  const takeMarks = values.marks ? await watchMarks() : async () => [];
  let failures = 0;
  for (let seed = first; seed <= last; seed += 1) {
    const print = values.verbose ? (line: string) => console.log(line) : undefined;
    const { faults, hash, steps: done } = await simulate({ seed, steps, homes, switches, print });
    if (faults.length > 0) failures += 1;
    const verdict = faults.length === 0 ? 'ok' : `FAILED at step ${done}\n  ${faults.join('\n  ')}`;
    if (faults.length > 0 || first === last) console.log(`seed ${seed} ${hash} ${verdict}`);
  }
  for (const mark of await takeMarks()) reached.add(mark);
  if (first !== last) console.log(`seeds ${first}..${last}: ${failures} failed`);
  return failures;
}

/** Deals the seeds out to child processes, one on each core. @returns how many of them have failed */
async function runInChildren(): Promise<number> {
  let [next, failures] = [first, 0];
  const lanes = Array.from({ length: availableParallelism() }, async () => {
    while (next <= last) {
      const seeds = `${next}..${Math.min(last, next + seedsPerProcess - 1)}`;
      next += seedsPerProcess;
      const child = fork(import.meta.filename, [...process.argv.slice(2), '--seeds', seeds]);
      child.on('message', mark => reached.add(mark as string));
      const [code] = await once(child, 'close');
      if (code !== 0) failures += 1;
    }
  });
  await Promise.all(lanes);
  console.log(`${last - first + 1} seeds: ${failures === 0 ? 'all passed' : 'some FAILED'}`);
  return failures;
}

/** Prints the marks, or passes them to the parent process. @returns how many were missed */
function reportMarks(): number {
  if (process.send !== undefined) for (const mark of reached) process.send(mark);
  if (process.send !== undefined || !values.marks) return 0;
  for (const mark of Object.keys(marks))
    console.log(`${reached.has(mark) ? 'reached' : 'NEVER REACHED'}: ${mark}`);
  return Object.keys(marks).length - reached.size;
}

const isHere = process.send !== undefined || last - first < seedsPerProcess;
const failures = await (isHere ? runHere() : runInChildren());
process.exitCode = failures + reportMarks() === 0 ? 0 : 1;
