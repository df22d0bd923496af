/** A live view of how full the accept log is. */
import type { LocalStats } from '../local-stats.ts';

export class LogUsage {
  capacityBytes: number;
  readonly #stats: LocalStats;

  constructor(stats: LocalStats, capacityBytes: number) {
    this.capacityBytes = capacityBytes;
    this.#stats = stats;
  }

  get entries(): number {
    return this.#stats.entries;
  }

  get entryBytes(): number {
    return this.#stats.entryBytes;
  }
}
