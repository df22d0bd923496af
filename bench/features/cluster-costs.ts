/**
 * What a fleet costs on three machines, beside a single broker, the MQTT of three synced NATS servers,
 * and bare appends to their logs. It needs Linux's network namespaces.
 *
 *     npm run bench -- cluster-costs [single | HOMES | nats | appends]… [--baseline FOLDER] [--habits]
 *
 * With `--habits`, the rows are the ways in which devices send, at 1,000 messages a second.
 */
import { appendFileSync, readFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { parseArgs } from 'node:util';
import { processUsage } from '@godwit/bench';
import { NatsLogs } from '@godwit/cluster-nats';
import { systemClock as clock, sleep } from '@godwit/runtime';
import { runIsolated } from '../../test/system/cluster/isolated.ts';
import type { Service } from '../../test/system/cluster/machine.ts';
import { Site, until } from '../../test/system/cluster/site.ts';
import { ClusterLoad } from '../support/fleet/cluster-load.ts';
import { habits } from '../support/fleet/habits.ts';
import { commandIn, installedCommand } from '../support/installed.ts';
import { median, shortNumber, table } from '../support/report.ts';

const rounds = 3;
const roundMs = 3_000;
const warmUpMs = 10_000;
const columns = ['brokers ms/s', 'log servers ms/s', 'between machines kB/s', 'done/s', 'wait ms'];

type Job = (turn: number) => Promise<unknown>;
type Row = readonly [title: string, rate: number, job: Job];

function cpuMs(services: readonly Service[]): number {
  return services.reduce((sum, { pid }) => sum + (pid ? processUsage(pid).cpuUs / 1000 : 0), 0);
}

/** Bytes that the machines have sent to each other: all they sent, less what the clients got. */
function wireBytes(): number {
  const rows = readFileSync('/proc/net/dev', 'utf8').matchAll(/(hub|cable-\w): *(\d+) +(\d+)/g);
  // The bridge counts a packet without the 14 bytes of its Ethernet header.
  return rows.reduce(
    (sum, [, name, bytes, packets]) => sum + (name === 'hub' ? -bytes - 14 * +packets : +bytes),
    0,
  );
}

/** Starts `job` at a steady rate for a while. @returns a figure for each of `columns` */
async function measure({ machines }: Site, [, rate, job]: Row, ms: number): Promise<number[]> {
  const waits: Promise<number>[] = [];
  const read = (): number[] => [
    cpuMs(machines.map(({ node }) => node)),
    cpuMs(machines.map(({ server }) => server)),
    wireBytes() / 1000,
    waits.length,
  ];
  const [before, startMs] = [read(), clock.monotonicMs()];
  while (clock.monotonicMs() < startMs + ms) {
    const nowMs = clock.monotonicMs();
    while (waits.length < ((nowMs - startMs) * rate) / 1000)
      waits.push(job(waits.length).then(() => clock.monotonicMs() - nowMs));
    await sleep(clock, rate === 0 ? ms : Math.ceil(1000 / rate));
  }
  const waitMs = median(await Promise.all(waits));
  const seconds = (clock.monotonicMs() - startMs) / 1000;
  return [...read().map((after, at) => (after - before[at]) / seconds), waitMs];
}

async function printRows(site: Site, rows: readonly Row[], settle?: () => unknown): Promise<void> {
  const lines: string[][] = [];
  for (const row of rows) {
    const results: number[][] = [];
    await measure(site, row, row === rows[0] ? warmUpMs : roundMs);
    while (results.length < rounds) {
      await settle?.();
      results.push(await measure(site, row, roundMs));
    }
    lines.push([
      row[0],
      ...columns.map((_, at) => shortNumber(median(results.map(one => one[at])))),
    ]);
  }
  table([`load ${loadavg()[0].toFixed(1)}`, ...columns], lines);
}

async function measureFleet(
  site: Site,
  hosts: readonly string[],
  isGodwit: boolean,
): Promise<void> {
  const load = await ClusterLoad.connect(hosts, isGodwit);
  const rates = isGodwit ? [5000, 1000, 30] : [1000, 30];
  const rows: Row[] = [
    ...rates.map(
      (rate): Row => [
        `${rate} readings/s`,
        rate,
        turn => load.message(turn, habits['one reading']),
      ],
    ),
    ['8 visits/s', 8, turn => load.visit(turn)],
    ['at rest', 0, async () => {}],
  ];
  const habitRows = Object.entries(habits).map(
    ([title, habit]): Row => [title, 1000, turn => load.message(turn, habit)],
  );
  await printRows(site, values.habits ? habitRows : rows, () =>
    until('all readings arrive', () => load.undelivered <= 0),
  );
}

/** Three logs each get the readings of 20 ms as one record, which stores 1,000 readings a second once. */
async function measureAppends(site: Site): Promise<void> {
  const { machines } = site;
  const [ca, cert, key] = ['ca', 'cert', 'key'].map(name => machines[0].path(`${name}.pem`));
  const servers = machines.map(({ serverHost }) => `nats://${serverHost}:4222`);
  const all = new NatsLogs({ name: 'bench', servers, tls: { ca, cert, key }, clock });
  const logs = machines.map(({ name }) => ({ log: all.of(name), last: Promise.resolve(0) }));
  await until('the servers run', () => all.servers.every(({ error }) => error === null));
  for (const { log } of logs) await until('the log exists', () => log.create().then(() => true));
  const record = Buffer.alloc(1000);
  const append: Job = turn => {
    const one = logs[turn % logs.length];
    one.last = one.last.then(number => one.log.append(record, number).then(() => number + 1));
    return one.last;
  };
  await printRows(site, [['150 appends/s', 150, append]]);
}

async function run(site: Site, kind: string): Promise<void> {
  const { machines } = site;
  const hosts = machines.map(({ host }) => host);
  if (kind === 'single') {
    const [only] = machines;
    only.edit('godwit.toml', /ack = .*/s, '');
    only.install(process.env.TEST_COMMAND!);
    only.node.start();
    return measureFleet(site, [only.host], true);
  }
  for (const machine of machines) {
    if (kind === 'nats') appendFileSync(machine.path('nats.conf'), 'mqtt { port: 1883 }\n');
    machine.server.start();
  }
  if (kind === 'appends') return measureAppends(site);
  if (kind === 'nats') return measureFleet(site, hosts, false);
  for (const machine of machines) {
    machine.edit('godwit.toml', machine.host, machine.serverHost);
    appendFileSync(machine.path('godwit.toml'), `homes = ${kind}\nrebalanceSeconds = 3\n`);
    machine.install(process.env.TEST_COMMAND!);
  }
  await site.start();
  await until('the homes are spread', async () => {
    const { homes = [], sharesToMove, problems } = await machines[0].status();
    const counts = machines.map(({ name }) => homes.filter(({ node }) => node === name).length);
    return Math.min(...counts) >= Math.floor(+kind / 3) && !sharesToMove && problems.length === 0;
  });
  return measureFleet(site, hosts, true);
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    baseline: { type: 'string' },
    habits: { type: 'boolean' },
    isolated: { type: 'boolean' },
  },
});
if (values.isolated) {
  const site = await Site.create();
  try {
    await run(site, positionals[0]);
  } finally {
    await site.close();
  }
  process.exit();
}
const programs = [
  await installedCommand(),
  ...(values.baseline ? [commandIn(values.baseline)] : []),
];
for (const kind of positionals.length > 0
  ? positionals
  : ['single', '3', '12', 'nats', 'appends']) {
  for (const program of /nats|appends/.test(kind) ? [programs[0]] : programs) {
    console.log(`\n${kind}${program === programs[0] ? '' : ', baseline'}`);
    process.env.TEST_COMMAND = program;
    const args = ['--isolated', kind, ...(values.habits ? ['--habits'] : [])];
    const code = await runIsolated(import.meta.filename, args, text => process.stdout.write(text));
    if (code !== 0) process.exitCode = 1;
  }
}
