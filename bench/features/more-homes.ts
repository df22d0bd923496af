/**
 * The rate at which a group and a flow saturate one broker and clusters. Every machine gets the
 * same small CPU quota, its log server included, so six machines fit on two cores. It needs root on Linux.
 *
 *     [CPU_PERCENT=20] npm run bench -- more-homes [MACHINES]…      by default: 1 3 6
 *     npm run bench -- more-homes threads=1 threads=8
 *
 * Threads get no quota, because they would share it. They get their messages in bursts instead, and
 * the inverse of the busiest thread's time estimates their capacity.
 */
import { existsSync, mkdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { systemClock as clock, sleep } from '@godwit/runtime';
import { Fleet } from '../../test/system/cluster/fleet.ts';
import { runIsolated } from '../../test/system/cluster/isolated.ts';
import type { Machine } from '../../test/system/cluster/machine.ts';
import { firstMachine, plainCluster } from '../../test/system/cluster/plain-cluster.ts';
import { Site, until } from '../../test/system/cluster/site.ts';
import { threadsOf } from '../../test/system/cluster/thread-work.ts';
import { FullLoad, type Prefix } from '../support/fleet/full-load.ts';
import { installedCommand } from '../support/installed.ts';
import { median, shortNumber } from '../support/report.ts';

interface Size {
  readonly machines: number;
  /** The homes of a single broker that gets bursts. */
  readonly threads?: number;
}

const [quotaUs, periodUs] = [1000 * Number(process.env.CPU_PERCENT ?? 20), 100_000];
const [rounds, roundMs, burstsPerRound] = [3, 4000, 8];
/** Each machine compiles its own code, which must not count against the quota. */
const warmUpMessagesPerHome = 40_000;
const isVersion1 = existsSync('/sys/fs/cgroup/cpu/cpu.cfs_quota_us');
const toml = `remotes.target.url = "http://192.0.2.254:8080"
[[flows]]
name = "rows"
from = "flow/#"
to = "target:/"
batch = "lines"
payload = '{"time": time, "device": topic.split("/")[1], "temp": payload.temp}'
everyHome = true`;

function cgroupOf(run: string, machine: number): string {
  return `/sys/fs/cgroup/${isVersion1 ? 'cpu/' : ''}godwit-bench-${run}-${machine}`;
}

function limit({ node }: Machine, serverPids: readonly number[], cgroup: string): void {
  if (isVersion1) writeFileSync(`${cgroup}/cpu.cfs_quota_us`, `${quotaUs}`);
  else writeFileSync(`${cgroup}/cpu.max`, `${quotaUs} ${periodUs}`);
  for (const pid of [node.pid, ...serverPids]) writeFileSync(`${cgroup}/cgroup.procs`, `${pid}`);
}

/** @returns the messages a second, and the busiest thread's microseconds for each */
async function measure(
  { members }: Fleet,
  load: FullLoad,
  round: () => Promise<void>,
): Promise<[number, number]> {
  const read = () => new Map(members.flatMap(machine => [...threadsOf(machine)]));
  const [before, { delivered }, startMs] = [read(), load, clock.monotonicMs()];
  await round();
  if (load.closed > 0)
    throw new Error(
      `${load.closed} devices were disconnected. Other load on this computer starves a machine, and the cluster then sets it aside.`,
    );
  const usedMs = Array.from(read(), ([id, { cpuMs }]) => cpuMs - (before.get(id)?.cpuMs ?? 0));
  const count = load.delivered - delivered;
  return [(1000 * count) / (clock.monotonicMs() - startMs), (1000 * Math.max(...usedMs)) / count];
}

async function forwarded({ members }: Fleet): Promise<number> {
  const counts = members.map(machine => machine.metric('godwit_peer_messages_sent_total'));
  return (await Promise.all(counts)).reduce((sum, count) => sum + count);
}

/** Every device sends one message while the broker is paused, so each thread finds a full load. */
async function sendBursts({ node }: Machine, load: FullLoad, prefix: Prefix): Promise<void> {
  for (let burst = 0; burst < burstsPerRound; burst += 1) {
    node.signal('SIGSTOP');
    load.sendTo(prefix);
    load.sendTo(null);
    node.signal('SIGCONT');
    await until('the burst has arrived', () => load.delivered >= load.sent);
  }
}

function sizeOf(argument: string): Size {
  const [, isThreads, count] = /^(threads=)?([1-9]\d*)$/.exec(argument) ?? [];
  if (count === undefined) throw new Error(`expected a number or threads=NUMBER; got ${argument}`);
  return isThreads ? { machines: 1, threads: Number(count) } : { machines: Number(count) };
}

async function start(fleet: Fleet, { machines, threads = 1 }: Size): Promise<void> {
  if (machines > 1) {
    await plainCluster(fleet, machines, toml);
    await until('each machine has a home', async () => {
      const { homes = [] } = await fleet.healthy();
      return new Set(homes.map(({ node }) => node)).size === machines;
    });
  } else {
    const machine = await firstMachine(fleet, `threads.homes = ${threads}\n${toml}`);
    await fleet.enrol(machine, ['serve', '-c', 'godwit.toml'], /listening/);
  }
}

async function saturate(site: Site, size: string, run: string): Promise<void> {
  const [fleet, load] = [new Fleet(site), new FullLoad()];
  createServer({ keepAliveTimeout: 0 }, (request, response) => {
    void text(request).then(
      body => {
        load.countDelivered(body.trim().split('\n').length);
        response.end();
      },
      () => {},
    );
  }).listen(8080, '192.0.2.254');
  const { machines, threads } = sizeOf(size);
  await start(fleet, sizeOf(size));
  await load.connect(fleet.members.map(({ host }) => host));
  for (const prefix of ['flow', 'group'] as const) {
    const end = load.delivered + warmUpMessagesPerHome * (2 + (threads ?? machines));
    load.sendTo(prefix);
    await until('the code is compiled', () => load.delivered > end);
  }
  if (threads === undefined) {
    for (const [at, machine] of fleet.members.entries())
      limit(machine, machines > 1 ? [machine.serverPid] : [], cgroupOf(run, at));
  }
  for (const prefix of ['group', 'flow'] as const) {
    load.sendTo(prefix);
    const send = (): Promise<void> =>
      threads === undefined ? sleep(clock, roundMs) : sendBursts(fleet.members[0], load, prefix);
    const results: number[][] = [];
    const [forwardedBefore, { sent }] = [await forwarded(fleet), load];
    for (let round = 0; round <= rounds; round += 1) results.push(await measure(fleet, load, send));
    const [rate, us] = [0, 1].map(at => {
      const all = results.slice(1).map(result => result[at]);
      return `${shortNumber(median(all))} (${all.map(one => shortNumber(one)).join(', ')})`;
    });
    load.sendTo(null);
    await until('every message has arrived', () => load.delivered >= load.sent);
    const percent = (100 * ((await forwarded(fleet)) - forwardedBefore)) / (load.sent - sent);
    console.log(
      `${size} ${prefix}: ${rate} messages a second; busiest thread ${us} µs each; ` +
        `${percent.toFixed(1)} % went to another home`,
    );
  }
}

const args = process.argv.slice(2);
if (args[0] === '--isolated') {
  const site = await Site.create();
  try {
    await saturate(site, args[1], args[2]);
  } finally {
    await site.close();
  }
  process.exit();
}
process.env.TEST_COMMAND = await installedCommand();
for (const size of args.length > 0 ? args : ['1', '3', '6']) {
  const run = `${process.pid}`;
  const cgroups = Array.from({ length: sizeOf(size).machines }, (_, at) => cgroupOf(run, at));
  for (const cgroup of cgroups) mkdirSync(cgroup);
  const code = await runIsolated(import.meta.filename, ['--isolated', size, run], line =>
    process.stdout.write(line),
  );
  for (const cgroup of cgroups) rmdirSync(cgroup);
  if (code !== 0) process.exitCode = 1;
}
