/** Measures how much this machine sends and receives, which tells a full line from a faulty one. */
import { readFileSync } from 'node:fs';
import type { TrafficRates } from '../membership/node-health.ts';
import { line } from './thresholds.ts';

/** Returns the bytes that the machine has carried in each direction that it can tell apart. */
type TrafficSensor = () => readonly number[];

interface Reading {
  readonly atMs: number;
  readonly totals: readonly number[];
  readonly isLate: boolean;
}

/** Returns the bytes received and the bytes sent in Linux's table of network interfaces, without loopback. */
export function trafficIn(table: string): number[] {
  const rows = table
    .split('\n')
    .slice(2)
    .map(row => row.trim().split(/[:\s]+/))
    .filter(([name]) => name !== '' && name !== 'lo');
  return [1, 9].map(column => rows.reduce((sum, row) => sum + Number(row[column]), 0));
}

/** Returns zeros if the system does not report its traffic. */
function machineTraffic(): number[] {
  try {
    return trafficIn(readFileSync('/proc/self/net/dev', 'latin1'));
  } catch {
    return [0, 0];
  }
}

export class TrafficMeter {
  readonly #readBytes: TrafficSensor;
  #readings: readonly Reading[] = [];

  constructor(readBytes: TrafficSensor = machineTraffic) {
    this.#readBytes = readBytes;
  }

  /**
   * Call it once a second. The measurement begins with a late ping, because the line may have been
   * faster before that. It ends when no ping has been late for `line.windowSeconds`.
   * @param isLate whether the log server of another machine answers late now
   * @returns the rates of each direction; undefined until a second ping is late
   */
  measure(isLate: boolean, atMs: number): TrafficRates[] | undefined {
    const kept = this.#readings.slice(-line.windowSeconds);
    const isWanted = isLate || kept.some(one => one.isLate);
    this.#readings = isWanted ? [...kept, { atMs, totals: this.#readBytes(), isLate }] : [];
    if (!this.#readings.slice(1).some(one => one.isLate)) return undefined;
    return this.#readings[0].totals.map((_, direction) => ratesOf(this.#readings, direction));
  }
}

function ratesOf(readings: readonly Reading[], direction: number): TrafficRates {
  const rates = readings.slice(1).map(({ totals, atMs }, at) => {
    const bytes = totals[direction] - readings[at].totals[direction];
    return Math.round((1000 * bytes) / Math.max(1, atMs - readings[at].atMs));
  });
  const lateSeconds = [...rates.keys()].filter(at => readings[at + 1].isLate);
  return {
    usual: median(rates),
    peak: Math.max(...rates),
    whileLate: median(lateSeconds.map(at => rates[at])),
    burst: median(lateSeconds.map(at => Math.max(rates[at], rates[at - 1] ?? 0))),
  };
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1];
}
