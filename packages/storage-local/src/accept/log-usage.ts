/** A live view of how full the accept log is. */
import type { Quota } from '@godwit/storage/adapter';
import type { LocalStats } from '../local-stats.ts';
import { SharedQuota } from './shared-quota.ts';

export class LogUsage {
  /** The bytes of entries for which the log's files and the free space had room at the start. */
  diskBytes: number = Number.POSITIVE_INFINITY;
  readonly #stats: LocalStats;
  readonly #bytesMax: number;
  readonly #shared: SharedQuota | null;

  constructor(stats: LocalStats, quota: Quota) {
    this.#stats = stats;
    this.#bytesMax = quota.bytesMax;
    this.#shared = quota instanceof SharedQuota ? quota : null;
  }

  get capacityBytes(): number {
    // The other logs' files were no free space. Like all room on the disk, they count half.
    return Math.min(this.#bytesMax, this.diskBytes + (this.#shared?.usedByOthersAtStart ?? 0) / 2);
  }

  get otherLogsBytes(): number {
    return this.#shared?.usedByOthers ?? 0;
  }

  get entries(): number {
    return this.#stats.entries;
  }

  get entryBytes(): number {
    return this.#stats.entryBytes;
  }
}
