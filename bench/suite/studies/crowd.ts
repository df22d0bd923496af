/**
 * 100,000 connections that are idle: what each costs, how fast they are taken, and what those who
 * publish notice when all of them go at the same time and come back.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { processUsage } from '@godwit/bench';
import type { Broker, RunningBroker } from '../../support/broker-process.ts';
import { load, spawnLoad } from '../../support/measurement.ts';
import { type Findings, type Study, type StudyOptions, withBroker } from '../study.ts';

const wanted = 100_000;
const wantedQuick = 1_000;
/** File descriptors reserved for the broker's other files and for the publishers. */
const filesSpared = 300;
const perProcess = 10_000;
const keepAliveSeconds = 60;
const holdMs = 5_000;
const pollMs = 50;
const patienceMs = 120_000;
const pairs = ['pair', '-n', '10', '-r', '1000', '-V', '311'];

/** Files that a process may have open here, sockets included: it bounds the connections. */
function filesMax(): number {
  const limits = readFileSync('/proc/self/limits', 'latin1');
  return Number(/^Max open files +\S+ +(\d+)/m.exec(limits)?.[1] ?? Number.POSITIVE_INFINITY);
}

/** Connections from other processes, which run at a lower priority than the measured clients. */
class Crowd {
  readonly #broker: RunningBroker;
  readonly #count: number;
  readonly #without: number;
  #control: AbortController;

  constructor(broker: RunningBroker, count: number) {
    this.#broker = broker;
    this.#count = count;
    this.#without = this.#open;
    this.#control = new AbortController();
  }

  /** @returns milliseconds until all are there */
  async come(): Promise<number> {
    this.#control = new AbortController();
    const startMs = performance.now();
    for (let at = 0; at < this.#count; at += perProcess) {
      const args = [
        ...['idle', '-n', String(Math.min(perProcess, this.#count - at)), '-V', '311'],
        ...['-k', String(keepAliveSeconds), '--concurrency', '500', '-d', '600'],
      ];
      // they are ended by force
      spawnLoad(args, this.#broker.port, { signal: this.#control.signal, nice: 19 }).catch(
        () => {},
      );
    }
    await this.#until(open => open >= this.#count);
    return performance.now() - startMs;
  }

  /** Ends them without a word. @returns milliseconds until the broker has noticed */
  async go(): Promise<number> {
    const startMs = performance.now();
    this.#control.abort();
    await this.#until(open => open < this.#count / 100);
    return performance.now() - startMs;
  }

  get #open(): number {
    return readdirSync(`/proc/${this.#broker.pid}/fd`).length - (this.#without ?? 0);
  }

  async #until(isReached: (open: number) => boolean): Promise<void> {
    const endMs = performance.now() + patienceMs;
    while (!isReached(this.#open)) {
      if (performance.now() > endMs) throw new Error(`stays at ${this.#open} connections`);
      await pause(pollMs);
    }
  }
}

async function run(broker: Broker, { isQuick }: StudyOptions): Promise<Findings> {
  const count = Math.min(isQuick ? wantedQuick : wanted, filesMax() - filesSpared);
  const times = { warmUpSeconds: 1, seconds: isQuick ? 2 : 8 };
  return withBroker(broker, async running => {
    const { pid } = running;
    const calm = await load(pairs, running, times);
    const before = processUsage(pid);
    const crowd = new Crowd(running, count);
    const comingMs = await crowd.come();
    await pause(2_000);
    const held = processUsage(pid);
    await pause(holdMs);
    const heldUs = processUsage(pid).cpuUs - held.cpuUs;
    const among = await load(pairs, running, times);
    const during = async (act: () => Promise<number>): Promise<[Findings, number]> => {
      const measuring = load(pairs, running, times);
      await pause(2_000);
      const tookMs = await act();
      const { p99, max, lost } = await measuring;
      return [{ 'p99 ms': p99 / 1000, 'longest ms': max / 1000, lost }, tookMs];
    };
    const [going, goingMs] = await during(() => crowd.go());
    const [returning, returningMs] = await during(() => crowd.come());
    const full = processUsage(pid);
    await crowd.go();
    return {
      connections: count,
      'taken a second': (count / comingMs) * 1000,
      'memory each, B': (held.rssBytes - before.rssBytes) / count,
      'processors when idle': heldUs / 1000 / holdMs,
      'pairs alone: p99 ms': calm.p99 / 1000,
      'pairs among them: p99 ms': among.p99 / 1000,
      ...named('all go', going),
      'all go: noticed after ms': goingMs,
      ...named('all return', returning),
      'all return: there after ms': returningMs,
      'all return: memory, MB': full.rssBytes / 1e6,
    };
  });
}

function named(what: string, findings: Findings): Findings {
  return Object.fromEntries(
    Object.entries(findings).map(([name, one]) => [`${what}: ${name}`, one]),
  );
}

function pause(ms: number): Promise<void> {
  return new Promise(resolve => setTimeout(resolve, ms));
}

export const crowd: Study = {
  name: 'idle-100k',
  title: `100,000 idle connections, or as many as the system allows; pings every ${keepAliveSeconds / 2} s`,
  parts: [{ name: 'crowd', run }],
};
