/**
 * How the cost of a message in the broker's own code has changed: measures it and prints it below
 * what `history.jsonl` has recorded. It judges nothing.
 *
 *     npm run bench -- history [--add]
 *
 * `--add` records what it has measured, in a line to be committed with the change.
 */
import { appendFileSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { sparkline } from '@godwit/bench';
import { machine } from '../suite/comparison.ts';
import { type CoreCost, coreCosts } from '../support/core-cost.ts';
import { shortNumber, table } from '../support/report.ts';

/** A line of the file. */
interface Entry {
  /** The measured commit; ends in '-dirty' if there were uncommitted changes. */
  readonly commit: string;
  /** A date such as 2026-12-17. */
  readonly date: string;
  readonly machine: string;
  readonly node: string;
  readonly costs: Readonly<Record<string, CoreCost>>;
}

const shown = 12;
const file = fileURLToPath(new URL('history.jsonl', import.meta.url));

function recorded(): Entry[] {
  const lines = readFileSync(file, 'utf8').split('\n');
  return lines.filter(line => line !== '').map(line => JSON.parse(line) as Entry);
}

async function measured(): Promise<Entry> {
  const { gc } = globalThis;
  if (gc === undefined) throw new Error('start this with node --expose-gc');
  const costs = await coreCosts(() => void gc());
  const { cpu, processors, node, commit } = machine();
  return {
    ...{ commit: String(commit), date: new Date().toISOString().slice(0, 10) },
    ...{ machine: `${cpu}, ${processors} processors`, node: String(node) },
    costs,
  };
}

const { values } = parseArgs({ options: { add: { type: 'boolean', default: false } } });
const now = await measured();
const entries = [...recorded(), now];
if (values.add) appendFileSync(file, `${JSON.stringify(now)}\n`);

const names = Object.keys(now.costs);
const cell = (cost: CoreCost | undefined): string =>
  cost === undefined ? '–' : `${shortNumber(cost.cpuUs)} µs, ${shortNumber(cost.heapBytes)} B`;
const curve = (of: (cost: CoreCost) => number): string[] =>
  names.map(name => {
    const costs = entries.map(entry => entry.costs[name]).filter(cost => cost !== undefined);
    return sparkline(costs.map(of), shown);
  });
console.log(`${now.machine}; processor time and heap bytes allocated for each message`);
table(
  ['commit', 'date', ...names],
  [
    ...entries
      .slice(-shown)
      .map(one => [one.commit, one.date, ...names.map(name => cell(one.costs[name]))]),
    ['µs', '', ...curve(({ cpuUs }) => cpuUs)],
    ['B', '', ...curve(({ heapBytes }) => heapBytes)],
  ],
);
