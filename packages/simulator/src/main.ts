/**
 * The command: `npm run simulate -- [--seed N | --seeds A..B] [--steps M] [--homes N | --hooks] [--streams] [--verbose]`.
 * Ends with 1 when something was wrong, saying with which seed.
 */

import { parseArgs } from 'node:util';
import { simulate } from './simulate.ts';
import { simulateHooks } from './simulate-hooks.ts';
import { simulateStreams } from './streams/simulate-streams.ts';

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    seeds: { type: 'string' },
    steps: { type: 'string', default: '300' },
    homes: { type: 'string', default: '1' },
    hooks: { type: 'boolean', default: false },
    streams: { type: 'boolean', default: false },
    verbose: { type: 'boolean', default: false },
  },
});
const [first, last = first] = (values.seeds ?? values.seed).split('..').map(Number);
const steps = Number(values.steps);
const homes = Number(values.homes);
if (![first, last, steps, homes].every(Number.isSafeInteger)) {
  throw new TypeError(
    'usage: npm run simulate -- [--seed N | --seeds A..B] [--steps M] [--homes N | --hooks] [--streams] [--verbose]',
  );
}
const run = values.hooks ? simulateHooks : values.streams ? simulateStreams : simulate;
let failures = 0;
for (let seed = first; seed <= last; seed += 1) {
  const print = values.verbose ? (line: string) => console.log(line) : undefined;
  const { faults, hash, steps: done } = await run({ seed, steps, homes, print });
  if (faults.length > 0) failures += 1;
  const verdict = faults.length === 0 ? 'ok' : `FAILED at step ${done}\n  ${faults.join('\n  ')}`;
  if (faults.length > 0 || first === last) console.log(`seed ${seed} ${hash} ${verdict}`);
}
if (first !== last) console.log(`${last - first + 1} seeds, ${failures} failed`);
process.exitCode = failures === 0 ? 0 : 1;
