/** Measures the disk of a node's data directory: its free space, and how long a sync takes. */
import { rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { type Clock, diskSpace, sleep } from '@godwit/runtime';
import { type DiskFile, NodeDisk } from '@godwit/storage-local';
import { disk as thresholds } from './thresholds.ts';

const { checkMs, syncsKept, hungSyncMs } = thresholds;
const stepMs = 1_000;
/** The count of a hung call's time ends here, so that it leaves no timer. */
const waitedMsMax = 3 * hungSyncMs;
const fileName = 'disk-check';
const block = Buffer.alloc(4096, 1);

export interface DiskSpace {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

export interface CheckedDisk {
  space(): Promise<DiskSpace>;
  /** Opens a file whose contents do not matter. */
  open(): Promise<Pick<DiskFile, 'write' | 'datasync' | 'size' | 'close'>>;
}

export function diskOf(dataDir: string): CheckedDisk {
  const remove = (): Promise<void> => rm(join(dataDir, fileName), { force: true });
  return {
    space: async () => diskSpace(await statfs(dataDir)),
    async open() {
      await remove();
      const file = await (await NodeDisk.open(dataDir)).open(fileName, true);
      // The open file needs no name. If the name stays, the next start removes it.
      await remove().catch(() => {});
      return file;
    },
  };
}

export class DiskCheck {
  /** Undefined until the first check, and on a file system that does not know its size. */
  space: DiskSpace | undefined;
  /** Why the last check failed; undefined if it did not. */
  error: string | undefined;
  readonly #disk: CheckedDisk;
  readonly #clock: Clock;
  #file: Awaited<ReturnType<CheckedDisk['open']>> | null = null;
  #syncsMs: readonly number[] = [];
  /** How long the present call has taken. It is counted in steps, so a stalled process adds nothing. */
  #waitedMs = 0;

  constructor(disk: CheckedDisk, clock: Clock) {
    this.#disk = disk;
    this.#clock = clock;
  }

  /** The times of the last syncs, shortest first. While a call hangs, there is at least one, and each is at least its age. */
  get syncsMs(): number[] {
    const floorMs = this.#waitedMs > checkMs ? this.#waitedMs : 0;
    if (this.#syncsMs.length === 0 && floorMs > 0) return [floorMs];
    return this.#syncsMs.map(ms => Math.round(Math.max(ms, floorMs))).sort((a, b) => a - b);
  }

  /** Runs until `stopping` aborts. */
  async run(stopping: AbortSignal): Promise<void> {
    while (!stopping.aborted) {
      try {
        await this.#check();
        this.error = undefined;
      } catch (error) {
        this.error = (error as NodeJS.ErrnoException).code ?? (error as Error).message;
        await this.#closeFile();
      }
      await sleep(this.#clock, checkMs, stopping);
    }
    await this.#closeFile();
  }

  async #check(): Promise<void> {
    const space = await this.#watched(this.#disk.space()).catch(() => undefined);
    this.space = space?.totalBytes ? space : undefined;
    this.#file ??= await this.#watched(this.#disk.open());
    const file = this.#file;
    await this.#watched(file.write(block, 0));
    // Asking for the size touches no disk, so it shows the delay that a busy process adds to any call.
    const busyMs = await this.#timed(() => file.size());
    const syncMs = await this.#timed(() => file.datasync());
    this.#syncsMs = [...this.#syncsMs, syncMs - 2 * busyMs].slice(-syncsKept);
  }

  async #timed(call: () => Promise<unknown>): Promise<number> {
    const startMs = this.#clock.monotonicMs();
    await this.#watched(call());
    return this.#clock.monotonicMs() - startMs;
  }

  #watched<T>(call: Promise<T>): Promise<T> {
    const step = (): void => {
      this.#waitedMs += stepMs;
      if (this.#waitedMs < waitedMsMax) timer = this.#clock.after(stepMs, step);
    };
    let timer = this.#clock.after(stepMs, step);
    return call.finally(() => {
      timer.cancel();
      this.#waitedMs = 0;
    });
  }

  async #closeFile(): Promise<void> {
    await this.#file?.close().catch(() => {});
    this.#file = null;
  }
}
