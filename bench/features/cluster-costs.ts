/**
 * What a message costs in a cluster and on a single broker: bytes, processor time and latency.
 * MQTT.js sends QoS 1 messages to one durable subscriber. It needs Linux's network namespaces.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { systemClock as clock, sleep } from '@godwit/runtime';
import { runIsolated } from '../../test/system/cluster/isolated.ts';
import type { Machine, Service } from '../../test/system/cluster/machine.ts';
import { clientOf, Site, until } from '../../test/system/cluster/site.ts';
import { median } from '../support/report.ts';

const payload = Buffer.alloc(100, 'x');
const rounds = 3;
const loads = [
  { batch: 1, batches: 200 },
  { batch: 100, batches: 40 },
];

type Counters = Record<string, number>;

function cpuMicroseconds({ pid }: Service): number {
  const tasks = readdirSync(`/proc/${pid}/task`);
  const times = tasks.map(task => readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'utf8'));
  return times.reduce((sum, line) => sum + Number.parseInt(line, 10) / 1000, 0);
}

function diskBytes(folder: string): number {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const stats = names.map(name => statSync(join(folder, name), { throwIfNoEntry: false }));
  return stats.reduce((sum, stat) => sum + (stat?.blocks ?? 0) * 512, 0);
}

/** Bytes that the machines have sent to each other: all they sent, less what the clients got. */
function wireBytes(): number {
  const rows = readFileSync('/proc/net/dev', 'utf8').matchAll(/(hub|cable-\w): *(\d+)/g);
  return rows.reduce((sum, [, name, bytes]) => sum + Number(bytes) * (name === 'hub' ? -1 : 1), 0);
}

function growth(before: Counters, after: Counters, units: number): Counters {
  return Object.fromEntries(
    Object.keys(after).map(name => [name, (after[name] - before[name]) / units]),
  );
}

/** Returns the costs of one message, idle costs included. */
async function measure(
  machine: Machine,
  port: number,
  { batch, batches }: (typeof loads)[0],
  read: () => Counters,
): Promise<Counters> {
  const reader = await until('it serves', () => clientOf(machine, { port, clientId: 'reader' }));
  const writer = await clientOf(machine, { port });
  await reader.subscribeAsync('plant/line/sensor', { qos: 1 });
  const send = () => writer.publishAsync('plant/line/sensor', payload, { qos: 1 });
  const before = read();
  const latencies: number[] = [];
  while (latencies.length < batches) {
    const startMs = clock.monotonicMs();
    await Promise.all(Array.from({ length: batch }, send));
    latencies.push((clock.monotonicMs() - startMs) * 1000);
  }
  // The doors' copies lag behind.
  await sleep(clock, 300);
  const costs = growth(before, read(), batch * batches);
  await Promise.all([reader.endAsync(), writer.endAsync()]);
  return { ...costs, 'latency µs': median(latencies) };
}

function print(title: string, results: readonly Counters[]): void {
  const cells = Object.keys(results[0]).map(
    name => `${name} ${Math.round(median(results.map(one => one[name])))}`,
  );
  console.log(`${title}: ${cells.join(', ')}`);
}

async function run(site: Site): Promise<void> {
  const home = await site.start();
  await site.leader(home);
  const [door, standby] = site.others(home);
  const open = ['-h', '0.0.0.0', '-p', '1999', '--set', 'auth.allowAnonymous=always'];
  const single = home.godwit('serve', ...open, '--data-dir', home.path('single'));
  single.start();
  const ofCluster = (): Counters => ({
    'wire B': wireBytes(),
    'log B': diskBytes(door.path('nats/jetstream/$G')),
    'copy B': diskBytes(standby.path('data')),
    'home µs': cpuMicroseconds(home.node),
    'door µs': cpuMicroseconds(door.node),
    'standby µs': cpuMicroseconds(standby.node),
    'log servers µs': site.machines.reduce((sum, { server }) => sum + cpuMicroseconds(server), 0),
  });
  const ofSingle = (): Counters => ({ 'broker µs': cpuMicroseconds(single) });
  for (const load of loads.toReversed()) {
    const results: Counters[][] = [];
    // The first round only warms up.
    for (let round = 0; round <= rounds; round += 1) {
      results.push([
        await measure(home, 1999, load, ofSingle),
        await measure(home, 1883, load, ofCluster),
        await measure(door, 1883, load, ofCluster),
      ]);
    }
    for (const [at, name] of ['single broker', 'at the home', 'through a door'].entries()) {
      print(
        `${load.batch} at a time, ${name}`,
        results.slice(1).map(round => round[at]),
      );
    }
  }
  const before = ofCluster();
  await sleep(clock, 10_000);
  print('idle, per second', [growth(before, ofCluster(), 10)]);
  console.log(`load average: ${loadavg()[0].toFixed(1)}`);
  await single.stop();
}

if (process.argv[2] === 'isolated') {
  const site = await Site.create();
  try {
    await run(site);
  } finally {
    await site.close();
  }
  process.exit();
}
process.exitCode =
  (await runIsolated(import.meta.filename, ['isolated'], text => process.stdout.write(text))) ?? 1;
