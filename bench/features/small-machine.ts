/**
 * What a person with one small machine feels: one durable publisher, memory, start, and the first
 * seconds of load. It measures the command as it is installed, each row beside its baseline.
 *
 *     npm run bench -- small-machine [BIN]   # BIN: another `godwit.js`, instead of this checkout's
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, fdatasyncSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { processUsage } from '@godwit/bench';
import { sleep, systemClock } from '@godwit/runtime';
import { freePort } from '@godwit/testkit/free-port';
import { assemble } from '../../tools/distribution/assemble.ts';
import { scenarios } from '../suite/scenarios.ts';
import { withBroker } from '../suite/study.ts';
import { type Broker, type RunningBroker, running } from '../support/broker-process.ts';
import { brokers, godwit } from '../support/brokers.ts';
import { measure } from '../support/measurement.ts';
import { pinned, serverCore } from '../support/pinning.ts';
import { RawClient } from '../support/raw-client.ts';
import { median, shortNumber, table } from '../support/report.ts';

const rounds = 5;
const durableMessages = 10_000;
const folder = mkdtempSync(join(tmpdir(), 'godwit-bench-'));
process.on('exit', () => rmSync(folder, { recursive: true }));
if (process.argv[2] === undefined) await assemble(folder);
const bin = process.argv[2] ?? join(folder, 'node_modules/godwit/bin/godwit.js');
const installed = godwit('godwit', bin);
const mosquitto = brokers.find(({ name }) => name === 'mosquitto/tuned')!;
const emptyServer = ['-e', "require('node:net').createServer().listen(0, () => console.log())"];
const plain = [bin, 'serve', '--port', '0'];
const full = [...plain, '--admin', '0', '--data-dir', join(folder, 'data')];

/** One at a time, with QoS 1, to a stored session that is away. @returns messages a second */
async function durableRate({ port }: RunningBroker): Promise<number> {
  const away = await RawClient.open(port, 'away');
  await away.subscribe('a');
  away.close();
  const publisher = await RawClient.open(port, 'publisher');
  const startMs = performance.now();
  for (let n = 0; n < durableMessages; n += 1) await publisher.publish(() => 'a', 64, 1);
  const rate = (durableMessages * 1000) / (performance.now() - startMs);
  publisher.close();
  return rate;
}

async function bareServerRate(): Promise<number> {
  const port = await freePort();
  const args = [
    join(import.meta.dirname, '../support/synced-server.ts'),
    `${port}`,
    join(folder, 'bare'),
  ];
  const server = await running(process.execPath, args, port);
  const rate = await durableRate(server);
  await server.stop();
  return rate;
}

/** Calls of `write` and `fdatasync` a second, in a preallocated file. */
function syncRate(): number {
  const record = Buffer.alloc(128, 1);
  const file = openSync(join(folder, 'synced'), 'w');
  writeSync(file, Buffer.alloc(record.length * durableMessages));
  fdatasyncSync(file);
  const startMs = performance.now();
  for (let n = 0; n < durableMessages; n += 1) {
    writeSync(file, record, 0, record.length, n * record.length);
    fdatasyncSync(file);
  }
  closeSync(file);
  return (durableMessages * 1000) / (performance.now() - startMs);
}

/** Runs `use` once Node has printed its first line. */
async function started(
  args: readonly string[],
  use: (pid: number, startMs: number) => number | Promise<number>,
): Promise<number> {
  const sinceMs = performance.now();
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'ignore'] });
  await once(child.stdout, 'data');
  const result = await use(child.pid!, performance.now() - sinceMs);
  child.kill();
  await once(child, 'exit');
  return result;
}

const startMs = (args: readonly string[]): Promise<number> => started(args, (_, ms) => ms);

function restingMegabytes(args: readonly string[]): Promise<number> {
  return started(args, async pid => {
    await sleep(systemClock, 2000);
    return processUsage(pid).rssBytes / 1e6;
  });
}

/** With data and dashboard, after the request that loads the routes of the API. */
async function usedMegabytes(): Promise<number> {
  const port = await freePort();
  return started([...full, '--admin', `${port}`], async pid => {
    await (await fetch(`http://127.0.0.1:${port}/readyz`)).text();
    await sleep(systemClock, 2000);
    return processUsage(pid).rssBytes / 1e6;
  });
}

/** Milliseconds of processor time a second, from the third second to the sixth. */
async function idleMs(pid: number): Promise<number> {
  await sleep(systemClock, 2000);
  const before = processUsage(pid).cpuUs;
  await sleep(systemClock, 4000);
  return (processUsage(pid).cpuUs - before) / 4000;
}

function runMs(args: readonly string[]): number {
  const [file, ...rest] = pinned(serverCore, [process.execPath, ...args]);
  const sinceMs = performance.now();
  if (spawnSync(file, rest).status !== 0) throw new Error(`${args.join(' ')} failed`);
  return performance.now() - sinceMs;
}

/** Microseconds of processor time for each message or connect, in the first three seconds of load. */
function firstCost(broker: Broker, name: string): Promise<number> {
  const scenario = scenarios.find(one => one.name === name)!;
  const times = { warmUpSeconds: 0.2, seconds: 3 };
  return withBroker(broker, async running => (await measure(scenario, running, times)).cpu);
}

type Figure = () => number | Promise<number>;

const rows: readonly [title: string, ours: Figure, baseline: Figure][] = [
  [
    'durable messages a second, one at a time',
    () => withBroker(installed, durableRate, { keeps: true }),
    syncRate,
  ],
  [
    'the same, beside a server that only writes and answers',
    () => withBroker(installed, durableRate, { keeps: true }),
    bareServerRate,
  ],
  ['MB at rest', () => restingMegabytes(plain), () => restingMegabytes(emptyServer)],
  ['MB with data and dashboard', () => restingMegabytes(full), () => restingMegabytes(emptyServer)],
  ['MB after a first request', usedMegabytes, () => restingMegabytes(emptyServer)],
  ['ms to start', () => startMs(plain), () => startMs(emptyServer)],
  ['ms to start with data and dashboard', () => startMs(full), () => startMs(emptyServer)],
  [
    'ms of processor a second, idle',
    () => started(full, idleMs),
    () => withBroker(mosquitto, ({ pid }) => idleMs(pid)),
  ],
  [
    'ms for godwit pub',
    () =>
      withBroker(mosquitto, async ({ port }) =>
        runMs([bin, 'pub', '-h', '127.0.0.1', '-p', `${port}`, '-t', 'a', '-m', 'b']),
      ),
    () => runMs(['-e', '0']),
  ],
  [
    'µs a message, 1,000 a second',
    () => firstCost(installed, 'paced-1k'),
    () => firstCost(mosquitto, 'paced-1k'),
  ],
  [
    'µs to connect, subscribe and leave',
    () => firstCost(installed, 'visit'),
    () => firstCost(mosquitto, 'visit'),
  ],
];

const lines: string[][] = [];
for (const [title, ours, baseline] of rows) {
  const pairs: number[][] = [];
  for (let round = 0; round < rounds; round += 1) pairs.push([await ours(), await baseline()]);
  const [own, other] = [0, 1].map(at => median(pairs.map(pair => pair[at])));
  lines.push([title, shortNumber(own), shortNumber(other), (own / other).toFixed(2)]);
}
console.log(mosquitto.version());
table(['', 'Godwit', 'Baseline', 'Ratio'], lines, true);
