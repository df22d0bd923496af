/**
 * The CPU time of each feature through the interface that users call, beside a peer or a stated baseline
 * in the same run. The two sides take turns. The worst ratios come first. It needs Linux, Mosquitto, and the
 * servers of `npm run test:systems`.
 *
 *     npm run bench -- every-feature [row pattern] [rounds]
 */
import { setTimeout } from 'node:timers/promises';
import { Fixture } from '@godwit/testkit/fixture';
import { brokerRows } from '../support/every-feature/broker-rows.ts';
import { operatorRows } from '../support/every-feature/operator-rows.ts';
import { programRows } from '../support/every-feature/program-rows.ts';
import { Pump } from '../support/every-feature/pump.ts';
import { costOf, type Row, type Side } from '../support/every-feature/row.ts';
import { serviceRows } from '../support/every-feature/service-rows.ts';
import { installedCommand } from '../support/installed.ts';
import { median, shortNumber, table } from '../support/report.ts';

interface Result {
  readonly row: Row;
  readonly ownUs: number;
  readonly ratio: number;
  /** Undefined if no broker with a port takes part. */
  readonly stallMs: number | undefined;
}

const pattern = new RegExp(process.argv[2] ?? '');
const rounds = Number(process.argv[3] ?? 3);
const pingMs = 20;

/** @returns the cost, and the longest wait for a PINGRESP meanwhile */
async function watchedCostOf(side: Side, bystander: Pump | undefined): Promise<[number, number]> {
  const cost = costOf(side);
  let longestMs = 0;
  while (
    bystander !== undefined &&
    !(await Promise.race([cost.then(() => true), setTimeout(pingMs, false)]))
  ) {
    const sentMs = performance.now();
    await bystander.ping();
    longestMs = Math.max(longestMs, performance.now() - sentMs);
  }
  return [await cost, longestMs];
}

async function measure(row: Row, command: string): Promise<Result> {
  await using fixture = new Fixture();
  const [own, peer] = await row.start(fixture, command);
  const bystander = own.pinged && (await Pump.open(fixture, own.pinged.port, own.pinged));
  const { warmUpRounds = 3 } = row;
  const all: number[][] = [];
  for (let round = 0; round < warmUpRounds + rounds; round += 1) {
    const [ownUs, stallMs] = await watchedCostOf(own, bystander);
    all.push([ownUs, ownUs / (await costOf(peer)), stallMs]);
  }
  const [costs, ratios, stalls] = [0, 1, 2].map(at => all.slice(warmUpRounds).map(one => one[at]));
  return {
    row,
    ownUs: median(costs),
    ratio: median(ratios),
    stallMs: bystander && Math.max(...stalls),
  };
}

function cellsOf({ row, ownUs, ratio, stallMs }: Result): string[] {
  const stall = shortNumber(stallMs && Math.ceil(stallMs));
  return [row.name, row.peer, `${Number(ratio.toPrecision(2))}`, shortNumber(ownUs), stall];
}

const command = await installedCommand();
const results: Result[] = [];
for (const row of [...brokerRows, ...programRows, ...serviceRows, ...operatorRows].filter(one =>
  pattern.test(one.name),
)) {
  try {
    results.push(await measure(row, command));
    console.error(cellsOf(results.at(-1)!).join('; '));
  } catch (error) {
    console.error(`${row.name} FAILED:`, error);
    process.exitCode = 1;
  }
}
results.sort((one, other) => other.ratio - one.ratio);
table(['Feature', 'Beside', 'Ratio', 'µs each', 'Longest stall, ms'], results.map(cellsOf), true);
