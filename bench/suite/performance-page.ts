/**
 * Rewrites the tables of docs/internals/performance.md from saved results. A table follows a comment
 * such as `<!-- table: everyday others -->`, which names its results. It stays if one is missing.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { productOf } from '../support/broker-process.ts';
import { shortNumber } from '../support/report.ts';
import { type Compared, cheapest, resultsFolder } from './comparison.ts';
import type { StudyOutcome } from './study.ts';

interface Saved {
  readonly rounds: number;
  readonly scenarios?: readonly Compared[];
  readonly outcomes?: readonly StudyOutcome[];
}

const page = new URL('../../docs/internals/performance.md', import.meta.url);
const titles: Readonly<Record<string, string>> = {
  godwit: 'Godwit',
  mosquitto: 'Mosquitto',
  flashmq: 'FlashMQ',
  hivemq: 'HiveMQ',
  baseline: 'Baseline',
};
/** The findings of studies that the page shows. */
const shownFindings = /p99|memory each|(subscribed|handshakes) a second/;

function tunedMark(broker: string): string {
  return broker.endsWith('/tuned') ? ' (t)' : '';
}

/** Makes a row's title bold if a peer's cost is below Godwit's, which comes first. */
function rowTitle(title: string, brokers: readonly string[], costs: readonly number[]): string {
  const isLost = costs.some((cost, at) => brokers[at] !== 'baseline' && cost < costs[0]);
  return isLost ? `**${title}**` : title;
}

function scenarioRows(results: readonly Saved[]): string[][] {
  const products = [
    ...new Set(results[0].scenarios![0].outcomes.map(one => productOf(one.broker))),
  ];
  const rows = results.flatMap(({ rounds, scenarios = [] }) =>
    scenarios.map(({ scenario, outcomes }) => {
      const best = products.map(product => cheapest(outcomes, product, scenario));
      const costs = best.map(one => one?.medians?.[scenario.cost] ?? Number.NaN);
      const cells = best.map((one, at) => {
        const loss = one?.medians?.lost ? ', lost messages' : '';
        return shortNumber(costs[at]) + tunedMark(one?.broker ?? '') + loss;
      });
      return [rowTitle(scenario.title, products, costs), String(rounds), ...cells];
    }),
  );
  return [['Scenario', 'Rounds', ...products.map(product => titles[product] ?? product)], ...rows];
}

function studyRows(outcomes: readonly StudyOutcome[]): string[][] {
  const brokers = outcomes.map(({ broker }) => broker);
  const names = new Set(outcomes.flatMap(({ findings }) => Object.keys(findings)));
  const rows = [...names]
    .filter(name => shownFindings.test(name))
    .map(name => {
      const values = outcomes.map(({ findings }) => Number(findings[name] ?? Number.NaN));
      const costs = name.endsWith('a second') ? values.map(rate => 1 / rate) : values;
      return [rowTitle(name, brokers, costs), ...values.map(shortNumber)];
    });
  return [['', ...brokers.map(broker => titles[productOf(broker)] + tunedMark(broker))], ...rows];
}

function tableOf(files: readonly string[]): string {
  const results = files.map((file): Saved => JSON.parse(readFileSync(file, 'utf8')));
  const { outcomes } = results[0];
  const rows = outcomes === undefined ? scenarioRows(results) : studyRows(outcomes);
  const lines = rows.map(cells => `| ${cells.join(' | ')} |\n`);
  return lines.toSpliced(1, 0, `|---|${'--:|'.repeat(rows[0].length - 1)}\n`).join('');
}

const markedTable = /(<!-- table: (.+) -->\n\n)(?:\|.*\n)+/g;
const text = readFileSync(page, 'utf8').replace(markedTable, (old, mark: string, names: string) => {
  const files = names.split(' ').map(name => join(resultsFolder, `${name}.json`));
  return files.every(existsSync) ? mark + tableOf(files) : old;
});
writeFileSync(page, text);
