/** Measures how much this machine sends and receives, which tells a full line from a faulty one. */
import { readFileSync } from 'node:fs';
import { link } from './thresholds.ts';

/** Adds up the bytes received and sent in Linux's table of network interfaces, without loopback. */
export function trafficIn(table: string): number {
  return table
    .split('\n')
    .slice(2)
    .map(line => line.trim().split(/[:\s]+/))
    .filter(([name]) => name !== '' && name !== 'lo')
    .reduce((sum, columns) => sum + Number(columns[1]) + Number(columns[9]), 0);
}

/** Returns the bytes that this machine has sent and received, or 0 if the system does not say. */
function machineTraffic(): number {
  try {
    return trafficIn(readFileSync('/proc/self/net/dev', 'latin1'));
  } catch {
    return 0;
  }
}

export class TrafficMeter {
  readonly #readBytes: () => number;
  #totals: readonly number[] = [];

  constructor(readBytes: () => number = machineTraffic) {
    this.#readBytes = readBytes;
  }

  /**
   * Call it once a second. It reads nothing unless `isWanted`.
   * @returns the bytes in each of the last seconds on average; undefined until there are two readings
   */
  measure(isWanted: boolean): number | undefined {
    this.#totals = isWanted ? [...this.#totals.slice(-link.trafficSeconds), this.#readBytes()] : [];
    const seconds = this.#totals.length - 1;
    return seconds > 0
      ? Math.round((this.#totals[seconds] - this.#totals[0]) / seconds)
      : undefined;
  }
}
