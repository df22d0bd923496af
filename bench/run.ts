/**
 * The benchmark suite: Godwit and other brokers, one after the other, round after round, under the
 * same load; studies of what a single run cannot show; and single features, by name.
 *
 *     npm run bench -- [scenario or study…] [--against mosquitto,aedes] [--quick] [--markdown]
 *     npm run bench -- feature [arguments]
 */
import { readdirSync } from 'node:fs';
import { loadavg } from 'node:os';
import { basename } from 'node:path';
import { parseArgs } from 'node:util';
import { type Compared, compare, machine, print } from './suite/comparison.ts';
import { scenarios } from './suite/scenarios.ts';
import { crowd } from './suite/studies/crowd.ts';
import { durable, queues } from './suite/studies/durable.ts';
import { large } from './suite/studies/large.ts';
import { slowReaders } from './suite/studies/slow-readers.ts';
import { subscriptions } from './suite/studies/subscriptions.ts';
import { tlsStorm } from './suite/studies/tls-storm.ts';
import { topics } from './suite/studies/topics.ts';
import { runStudy, type Study } from './suite/study.ts';
import { type Broker, productOf } from './support/broker-process.ts';
import { brokers, godwit } from './support/brokers.ts';
import { allFeatures } from './support/feature-settings.ts';
import { commandIn } from './support/installed.ts';
import type { Times } from './support/measurement.ts';
import { shortNumber, table } from './support/report.ts';
import { save } from './support/results.ts';

const studies: readonly Study[] = [
  subscriptions,
  crowd,
  large,
  topics,
  slowReaders,
  durable,
  queues,
  tlsStorm,
];
/** Each file below `features` is a program that measures one feature. These are their paths by name. */
const features: ReadonlyMap<string, string> = new Map(
  readdirSync(new URL('features', import.meta.url), { recursive: true, encoding: 'utf8' })
    .filter(file => file.endsWith('.ts'))
    .map(file => [basename(file, '.ts'), file]),
);

const usage = `Usage: npm run bench -- [scenario or study…] [options]
       npm run bench -- feature [arguments]
       npm run bench -- performance-page [step…] [--baseline <folder>] [--quick]

Features; the head of each file in bench/features names its arguments:
  ${[...features.keys()].sort().join('\n  ')}

Scenarios, all of them by default:
${scenarios.map(({ name, title }) => `  ${name.padEnd(21)}${title}`).join('\n')}

Studies, each with a table of its own:
${studies.map(({ name, title }) => `  ${name.padEnd(21)}${title}`).join('\n')}

  --against <names>   peers, separated by commas: mosquitto, flashmq, hivemq, aedes;
                      or Godwit with features: all-on, ${allFeatures.map(name => `only-${name}`).join(', ')}
  --baseline <folder> another checkout or installation of Godwit to compare with
  --rounds <n>        times each is measured; the median counts; 3 by default, 1 for studies
  --seconds <n>       of measurement in each; 2 by default
  --warmup <n>        seconds before that; 1 by default
  --quick             one short round, studies with a hundredth of everything: does it work?
  --markdown          tables for a document
  --save <name>       keep the result under this name; else only the latest is kept
`;

interface Plan {
  readonly contestants: readonly Broker[];
  /** Undefined: as is usual. */
  readonly rounds: number | undefined;
  readonly times: Times;
  readonly isQuick: boolean;
  readonly isMarkdown: boolean;
  readonly saveAs: string;
}

function positive(text: string, name: string): number {
  const value = Number(text);
  if (value > 0) return value;
  throw new Error(`--${name} is '${text}'; expected a number above 0`);
}

function named<T extends { readonly name: string }>(all: readonly T[], name: string): T {
  const found = all.find(one => one.name === name);
  if (found !== undefined) return found;
  throw new Error(`there is no '${name}'; expected ${all.map(one => one.name).join(', ')}`);
}

function contestantsOf(peers: readonly string[], baseline: string | undefined): Broker[] {
  const wanted = ['godwit', ...peers].map(name => named(brokers, name).name);
  const found = brokers.filter(
    ({ name }) => wanted.includes(name) || wanted.includes(productOf(name)),
  );
  if (baseline === undefined) return found;
  const program = commandIn(baseline);
  const allOn = wanted.includes('all-on') ? [godwit('baseline-all-on', program, allFeatures)] : [];
  return [...found, godwit('baseline', program), ...allOn];
}

async function runScenarios(names: readonly string[], plan: Plan): Promise<void> {
  const { contestants, rounds = 3, times, isMarkdown, saveAs } = plan;
  const compared: Compared[] = [];
  const circumstances = conditions(plan);
  for (const scenario of scenarios.filter(({ name }) => names.includes(name))) {
    compared.push(await compare(scenario, contestants, rounds, times));
    // Save after each scenario, so that an aborted run keeps its results.
    save({ ...circumstances, rounds, scenarios: compared }, saveAs);
  }
  print(
    compared,
    contestants.map(({ name }) => name),
    isMarkdown,
  );
}

async function study(what: Study, plan: Plan): Promise<void> {
  const { contestants, rounds = 1, isMarkdown } = plan;
  const outcomes = await runStudy(what, contestants, rounds, plan);
  save({ ...conditions(plan), rounds, outcomes }, what.name);
  const names = new Set(outcomes.flatMap(({ findings }) => Object.keys(findings)));
  const cell = (value: number | string | undefined): string =>
    typeof value === 'string' ? value : shortNumber(value);
  console.log(`\n${what.name}: ${what.title}\n`);
  table(
    ['', ...outcomes.map(({ broker }) => broker)],
    [...names].map(name => [name, ...outcomes.map(({ findings }) => cell(findings[name]))]),
    isMarkdown,
  );
  if (what === durable) {
    console.log('\nWhat was acknowledged is');
    for (const { name, promise } of contestants) console.log(`- with ${name} ${promise}`);
  }
  for (const { broker, failures } of outcomes) {
    for (const [part, failure] of Object.entries(failures)) {
      console.log(`\n${broker} failed at ${part}: ${failure}`);
    }
  }
}

function conditions({ contestants, times }: Plan): object {
  const versions = Object.fromEntries(contestants.map(one => [one.name, one.version()]));
  const settings = Object.fromEntries(contestants.map(one => [one.name, one.settings]));
  return { machine: machine(), loadAverage: loadavg(), versions, settings, times };
}

async function runSuite(args: readonly string[]): Promise<void> {
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      against: { type: 'string', default: '' },
      baseline: { type: 'string' },
      rounds: { type: 'string' },
      seconds: { type: 'string' },
      warmup: { type: 'string' },
      quick: { type: 'boolean', default: false },
      markdown: { type: 'boolean', default: false },
      save: { type: 'string', default: 'latest' },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) {
    process.stdout.write(usage);
    return;
  }
  const { quick: isQuick, markdown: isMarkdown, save: saveAs } = values;
  const wanted = positionals.map(name => named([...scenarios, ...studies], name).name);
  const peers = values.against.split(',').filter(name => name !== '');
  const roundsText = values.rounds ?? (isQuick ? '1' : undefined);
  const plan: Plan = {
    contestants: contestantsOf(peers, values.baseline),
    rounds: roundsText === undefined ? undefined : positive(roundsText, 'rounds'),
    times: {
      warmUpSeconds: positive(values.warmup ?? (isQuick ? '0.3' : '1'), 'warmup'),
      seconds: positive(values.seconds ?? (isQuick ? '0.5' : '2'), 'seconds'),
      isCold: isQuick,
    },
    ...{ isQuick, isMarkdown, saveAs },
  };
  console.log(Object.values(machine()).join(', '));
  for (const { name, version, settings } of plan.contestants) {
    console.log(`${name}: ${version()}; ${settings.join(', ') || 'default settings'}`);
  }
  const ofSuite = scenarios
    .map(({ name }) => name)
    .filter(name => wanted.length === 0 || wanted.includes(name));
  if (ofSuite.length > 0) await runScenarios(ofSuite, plan);
  for (const one of studies.filter(({ name }) => wanted.includes(name))) await study(one, plan);
}

// so that no broker is left behind
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

const [name = ''] = process.argv.slice(2);
if (features.has(name)) {
  process.argv.splice(2, 1);
  await import(`./features/${features.get(name)}`);
} else if (name === 'performance-page') {
  process.argv.splice(2, 1);
  await import('./suite/performance-page.ts');
} else {
  try {
    await runSuite(process.argv.slice(2));
  } catch (error) {
    process.stderr.write(`bench: ${(error as Error).message}\n`);
    process.exitCode = 1;
  }
}
