/**
 * `ack = "quorum"` beside `ack = "disk"`, in turns: 50 publishers with windows of 100 send QoS 1 to
 * 50 durable sessions. The cluster is that of `godwit cluster try`, so it needs a nats-server.
 * Pass the `bin/godwit.js` of an installed package to measure memory without the TypeScript loader.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, readFile, rm } from 'node:fs/promises';
import { homedir, loadavg } from 'node:os';
import { join } from 'node:path';
import { metricsOf } from '@godwit/bench';
import { launcher } from '../support/broker-process.ts';
import { runLoad } from '../support/measurement.ts';
import { median } from '../support/report.ts';

const rounds = 5;
const times = { warmUpSeconds: 2, seconds: 4 };
const load = ['pair', '-n', '50', '-q', '1', '-w', '100', '-V', '311', '--session-expiry', '3600'];
const children: ChildProcess[] = [];

/** Starts `godwit`, and resolves with its output once that matches `ready`. */
function start(args: readonly string[], ready: RegExp): Promise<string> {
  const command = [process.argv[2] ?? launcher, ...args];
  const child = spawn(process.execPath, command, { stdio: ['ignore', 'pipe', 'inherit'] });
  children.push(child);
  let output = '';
  return new Promise((resolve, reject) => {
    child.on('exit', () => reject(new Error(`godwit ${args.join(' ')} has ended`)));
    child.stdout.on('data', text => {
      output += text;
      if (ready.test(output)) resolve(output);
    });
  });
}

function nodesIn(table: string, role: string): { port: number; pid: number }[] {
  const rows = table.matchAll(new RegExp(`${role} \\(.*\\) +(\\d+) +(\\d+)`, 'g'));
  return Array.from(rows, ([, port, pid]) => ({ port: Number(port), pid: Number(pid) }));
}

async function peakMegabytes(pid: number): Promise<string> {
  const status = await readFile(`/proc/${pid}/status`, 'utf8');
  return ((Number(/VmHWM:\s+(\d+)/.exec(status)?.[1]) * 1024) / 1e6).toFixed(0);
}

// On the same file system as the data of the cluster.
const cache = process.env.XDG_CACHE_HOME || join(homedir(), '.cache');
await mkdir(cache, { recursive: true });
const folder = await mkdtemp(join(cache, 'godwit-bench-'));
try {
  const line = await start(
    ['serve', '-p', '0', '--data-dir', folder, '--set', 'log.level=warn'],
    /:\d+\n/,
  );
  const table = await start(['cluster', 'try', '-p', '0', '--admin', '0'], /Ctrl-C stops/);
  const [door, standby] = nodesIn(table, 'door');
  const targets = [
    { name: 'disk, one broker', port: Number(/:(\d+)\n/.exec(line)?.[1]), pid: children[0].pid! },
    { name: 'quorum, at the home', ...nodesIn(table, 'home')[0] },
    { name: 'quorum, through a door', ...door },
  ].map(target => ({ ...target, rates: [] as number[] }));
  for (let round = 0; round < rounds; round += 1) {
    for (const target of targets) {
      const measured = Object.fromEntries(metricsOf(await runLoad(load, target, times)));
      target.rates.push(measured.acknowledged);
    }
  }
  for (const { name, rates } of targets) {
    const ratio = (median(rates) / median(targets[0].rates)).toFixed(2);
    const all = rates.map(Math.round).join(', ');
    console.log(`${name}: ${Math.round(median(rates))} acknowledged/s, ratio ${ratio} (${all})`);
  }
  console.log(`peak memory of a node that stands by: ${await peakMegabytes(standby.pid)} MB`);
  console.log(`peak memory of the door with the clients: ${await peakMegabytes(door.pid)} MB`);
  console.log(`load average: ${loadavg()[0].toFixed(1)}`);
} finally {
  await Promise.all(children.filter(child => child.kill()).map(child => once(child, 'exit')));
  await rm(folder, { recursive: true, force: true });
}
