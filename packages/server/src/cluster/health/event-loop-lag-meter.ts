/** Measures how late a thread's timers fire, and whether the thread's own work is the cause. */
import { type Clock, sleep } from '@godwit/runtime';
import type { ThreadPace } from '../membership/node-health.ts';
import { cpu } from './thresholds.ts';

const { samplesKept, lateMs, punctualMs, idleMs } = cpu;
const sampleMs = 900;

interface Sample {
  readonly lateMs: number;
  /** The CPU time and the time that have passed since the previous sample. */
  readonly cpuMs: number;
  readonly spanMs: number;
}

function threadCpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

export class EventLoopLagMeter {
  pace: ThreadPace = { isLate: false, isPunctual: true, wasBusy: false, cpuMs: 0 };
  readonly #clock: Clock;
  readonly #readCpuMs: () => number;
  #samples: readonly Sample[] = [];
  #last: { readonly atMs: number; readonly cpuMs: number };

  constructor(clock: Clock, readCpuMs: () => number = threadCpuMs) {
    this.#clock = clock;
    this.#readCpuMs = readCpuMs;
    this.#last = { atMs: clock.monotonicMs(), cpuMs: readCpuMs() };
  }

  /** Sleeps, and takes a sample about once a second. Use it for the pause of a loop that runs anyway. */
  async sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    const dueMs = this.#clock.monotonicMs() + delayMs;
    await sleep(this.#clock, delayMs, signal);
    if (dueMs - this.#last.atMs < sampleMs) return;
    const now = { atMs: this.#clock.monotonicMs(), cpuMs: this.#readCpuMs() };
    const sample = {
      lateMs: now.atMs - dueMs,
      cpuMs: now.cpuMs - this.#last.cpuMs,
      spanMs: now.atMs - this.#last.atMs,
    };
    this.#last = now;
    this.#samples = [...this.#samples, sample].slice(-samplesKept);
    this.pace = paceOf(this.#samples);
  }
}

function paceOf(samples: readonly Sample[]): ThreadPace {
  const laterThan = (ms: number): Sample[] => samples.filter(one => one.lateMs >= ms);
  const isOften = (ms: number): boolean =>
    laterThan(ms).length >= samplesKept / 2 || laterThan(10 * ms).length >= 3;
  return {
    isLate: isOften(lateMs),
    isPunctual: !isOften(punctualMs),
    wasBusy: laterThan(10 * lateMs).some(one => cpuPerSecond([one]) >= idleMs),
    cpuMs: cpuPerSecond(samples),
  };
}

function cpuPerSecond(samples: readonly Sample[]): number {
  const sum = (field: keyof Sample): number => samples.reduce((all, one) => all + one[field], 0);
  return Math.round((1000 * sum('cpuMs')) / Math.max(1, sum('spanMs')));
}
