/** The table of lasting faults of one machine or one link, on the machines of a test site. */
import { equal } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, statfsSync } from 'node:fs';
import { systemClock as clock, sleep } from '@godwit/runtime';
import { type Machine, Service } from './machine.ts';
import type { Site } from './site.ts';
import { threadsOf } from './thread-work.ts';

/** Ends a fault. */
type Mend = () => unknown;

export interface Fault {
  /** @param peer the machine at the other end of a link */
  start(victim: Machine, peer: Machine, third: Machine): Mend | Promise<Mend>;
  /** The problem with which the status names the fault. */
  readonly problem: RegExp;
  /** The homes stay linked, so they promise one order. */
  readonly keepsOrder?: boolean;
  /** The machine cannot close its client ports, so only its readiness check turns clients away. */
  readonly keepsPorts?: boolean;
}

const volumeBytes = 64 * 1024 ** 3;
const syncs = 'fsync,fdatasync';
const writes = `${syncs},pwrite64,pwritev`;
const badLink = /is set aside because its links? to/;

/** Gives a folder a file system of its own, in memory. */
export function mountVolume(site: Site, path: string, bytes: number = volumeBytes): void {
  mkdirSync(path);
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${bytes},mode=700`, 'none', path]);
  site.defer(() => site.powerOff().then(() => execFileSync('umount', ['--lazy', path])));
}

export function leaveFree(machine: Machine, freeBytes: number): void {
  for (const path of [machine.path('data'), machine.path('nats')].filter(existsSync)) {
    const { blocks, bfree, bsize } = statfsSync(path);
    execFileSync('mount', ['-o', `remount,size=${(blocks - bfree) * bsize + freeBytes}`, path]);
  }
}

/** Has strace delay or fail the system calls of some threads. */
function inject(calls: string, effect: string, ...targets: string[][]): Mend {
  const options = ['-qq', '-o', '/dev/null', `--trace=${calls}`, `--inject=${calls}:${effect}`];
  const tracers = targets.map(target => new Service(['strace', ...options, ...target]));
  for (const tracer of tracers) tracer.start();
  return () => Promise.all(tracers.map(tracer => tracer.stop()));
}

function threadsNamed(machine: Machine, prefix: string): string[] {
  const found = [...threadsOf(machine)].filter(([, { name }]) => name.startsWith(prefix));
  return ['-p', found.map(([id]) => id).join()];
}

function spoilDisk(machine: Machine, calls: string, effect: string): Mend {
  const ofServer = machine.serverPid === 0 ? [] : [['-f', '-p', `${machine.serverPid}`]];
  return inject(calls, effect, threadsNamed(machine, 'libuv'), ...ofServer);
}

function delayThreads(machine: Machine, prefix: string, delay: string): Mend {
  return inject('epoll_pwait,epoll_wait', `delay_exit=${delay}`, threadsNamed(machine, prefix));
}

/** Drops the packets that `to` gets from `from`. `only` is a further condition of nftables. */
async function drop(from: Machine, to: Machine, only = ''): Promise<Mend> {
  const nft = async (script: string): Promise<void> => {
    const run = to.service('nft', script);
    run.start();
    equal(await run.exited, 0, run.output);
  };
  await nft(`add table ip fault; add chain ip fault in { type filter hook input priority 0; }
    add rule ip fault in ip saddr { ${from.host}, ${from.serverHost} } ${only} drop`);
  return () => nft('flush table ip fault');
}

async function dropBothWays(one: Machine, other: Machine, only = ''): Promise<Mend> {
  const mends = await Promise.all([drop(one, other, only), drop(other, one, only)]);
  return () => Promise.all(mends.map(mend => mend()));
}

/** Drops this part of the packets on all links of a machine. */
export function badCable(percent: number): Fault {
  return {
    async start(victim, ...others) {
      const only = `numgen random mod 100 lt ${percent}`;
      const mends = await Promise.all(others.map(other => dropBothWays(victim, other, only)));
      return () => Promise.all(mends.map(mend => mend()));
    },
    problem: badLink,
  };
}

function pause(pid: number): Mend {
  process.kill(pid, 'SIGSTOP');
  return () => process.kill(pid, 'SIGCONT');
}

function unplug(machine: Machine): Mend {
  machine.plug(false);
  return () => machine.plug(true);
}

/** Starts and mends a fault in turn. Its length varies, so that it keeps no step with a timer. */
function repeat(start: () => Mend | Promise<Mend>, faultyMs: number, wellMs: number): Mend {
  const ending = new AbortController();
  const run = async (): Promise<void> => {
    for (let turn = 0; !ending.signal.aborted; turn += 1) {
      const mend = await start();
      await sleep(clock, faultyMs + (turn % 5) * 70, ending.signal);
      await mend();
      await sleep(clock, wellMs, ending.signal);
    }
  };
  const running = run();
  return () => {
    ending.abort();
    return running;
  };
}

export const faults: Readonly<Record<string, Fault>> = {
  'full-disk': {
    start(victim) {
      leaveFree(victim, 1e9);
      return () => leaveFree(victim, volumeBytes);
    },
    problem: /is set aside because its disk is almost full/,
    keepsOrder: true,
  },
  'slow-disk': {
    start: victim => spoilDisk(victim, syncs, 'delay_enter=400ms'),
    problem: /is set aside because its disk takes \d+ ms/,
    keepsOrder: true,
  },
  'hung-disk': {
    start: victim => spoilDisk(victim, writes, 'delay_enter=1000s'),
    problem: /is set aside because its disk does not answer/,
  },
  'read-only-disk': {
    start: victim => spoilDisk(victim, writes, 'error=EROFS'),
    problem: /is set aside because its disk fails with EROFS/,
  },
  'cut-link': { start: (victim, peer) => dropBothWays(victim, peer), problem: badLink },
  'one-way-link': { start: (victim, peer) => drop(victim, peer), problem: badLink },
  'lossy-link': {
    start: (victim, peer) => dropBothWays(victim, peer, 'numgen random mod 100 lt 25'),
    problem: badLink,
  },
  'cable-10': badCable(10),
  'cable-25': badCable(25),
  'flapping-link': {
    start: (victim, peer) => repeat(() => dropBothWays(victim, peer), 4_000, 4_000),
    problem: badLink,
  },
  'flapping-machine': {
    start: victim => repeat(() => unplug(victim), 6_000, 6_000),
    problem: /is set aside because (it keeps coming and going|its links? to)/,
  },
  'paused-node': { start: ({ node }) => pause(node.pid!), problem: /^node \w+ is down/ },
  'starved-node': {
    start: ({ node }) => repeat(() => pause(node.pid!), 500, 60),
    problem: /is set aside because it gets too little CPU time/,
  },
  'paused-log-server': {
    start: ({ serverPid }) => pause(serverPid),
    problem: /log server \S+ is down/,
  },
  'starved-log-server': {
    start: ({ serverPid }) => repeat(() => pause(serverPid), 300, 30),
    problem: /log server \S+ is slow/,
  },
  'stuttering-log-server': {
    start: ({ serverPid }) => repeat(() => pause(serverPid), 1_500, 500),
    problem: /log server \S+ is slow/,
  },
  'paused-thread': {
    start: victim => delayThreads(victim, 'home-', '1000s'),
    problem: /its thread does not answer/,
  },
  'starved-thread': {
    start: victim => delayThreads(victim, 'home-', '500ms'),
    problem: /is set aside because it gets too little CPU time/,
  },
  'paused-door-thread': {
    start: victim => delayThreads(victim, 'door-0', '1000s'),
    problem: /is set aside because its thread door-0 does not answer/,
    keepsPorts: true,
  },
  'starved-door-thread': {
    start: victim => delayThreads(victim, 'door-0', '500ms'),
    problem: /is set aside because it gets too little CPU time/,
  },
};

/** Lets a machine send at most this many Mbit/s. */
export async function narrowLine(machine: Machine, megabits = 4): Promise<void> {
  const shape = `qdisc add dev eth0 root tbf rate ${megabits}mbit burst 32kb latency 300ms`;
  const tc = machine.service('tc', ...shape.split(' '));
  tc.start();
  equal(await tc.exited, 0, tc.output);
}
