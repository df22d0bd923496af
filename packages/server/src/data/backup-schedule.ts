/**
 * Makes a verified backup at an interval, and keeps the newest ones. The folders' names are its only
 * memory. They begin with a serial number, so a wrong clock never makes it delete the wrong backup.
 */
import { once } from 'node:events';
import { extname, join } from 'node:path';
import { Worker } from 'node:worker_threads';
import type { StorageFacts } from '@godwit/admin';
import { type Clock, sleep } from '@godwit/runtime';
import { rename, rm } from '@godwit/runtime/held-files';
import type { Streams } from '@godwit/storage';
import { type DataProblem, NodeDisk } from '@godwit/storage-local';
import type { ClusterConfig } from '../config/cluster-config.ts';
import type { BackupConfig } from '../config/sections/server-keys.ts';
import type { Log } from '../log/log.ts';
import { backupName, backupsIn } from './backup-names.ts';
import { makeFolder } from './data-folder.ts';

export interface BackupJob {
  readonly dataDir: string;
  /** If set, the data comes from this cluster's log servers. */
  readonly cluster: ClusterConfig | undefined;
  readonly target: string;
}

export interface BackupSource extends Omit<BackupJob, 'target'> {
  /** The running broker's streams. A backup may be the first to read their damage. */
  readonly streams?: Streams | undefined;
}

const unfinishedName = 'godwit-unfinished';
const checkMs = 60_000;
const retryMs = 15 * 60_000;
/** While the clock is behind the newest backup, no backup begins this soon after the start. */
const clockGraceMs = 15 * 60_000;

export class BackupSchedule {
  readonly #config: BackupConfig;
  readonly #source: BackupSource;
  readonly #clock: Clock;
  readonly #log: Pick<Log, 'info' | 'error'>;
  readonly #stopping = new AbortController();
  readonly #startedMs: number;
  readonly #running: Promise<void>;
  #error: Error | undefined;
  /** When this run found a backup due that is not done yet. */
  #due: { readonly monotonicMs: number; readonly time: string } | null = null;

  constructor(
    config: BackupConfig,
    source: BackupSource,
    clock: Clock,
    log: Pick<Log, 'info' | 'error'>,
  ) {
    this.#config = config;
    this.#source = source;
    this.#clock = clock;
    this.#log = log;
    this.#startedMs = clock.monotonicMs();
    this.#running = this.#run();
  }

  get facts(): StorageFacts['backup'] {
    const due = this.#due;
    const isOverdue =
      due !== null && this.#clock.monotonicMs() - due.monotonicMs >= this.#intervalMs / 4;
    return {
      folder: this.#config.folder,
      error: this.#error?.message,
      // A cluster's backup reads the log servers, and not the data directory.
      isDataDamaged: !this.#source.cluster && damagedFileOf(this.#error) !== undefined,
      overdueSince: isOverdue ? due.time : undefined,
    };
  }

  /** Abandons a backup that is under way. */
  close(): Promise<void> {
    this.#stopping.abort();
    return this.#running;
  }

  get #intervalMs(): number {
    return this.#config.intervalHours * 3_600_000;
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      try {
        await this.#backUpIfDue();
        this.#error = undefined;
        this.#due = null;
      } catch (error) {
        if (signal.aborted) return;
        this.#error = error as Error;
        this.#log.error('the backup has failed', { error: this.#error.message });
      }
      await sleep(this.#clock, this.#error === undefined ? checkMs : retryMs, signal);
    }
  }

  async #backUpIfDue(): Promise<void> {
    const { folder, keep } = this.#config;
    const time = new Date(this.#clock.wallMs()).toISOString();
    // Noted first, because a network drive may hang at any call.
    this.#due ??= { monotonicMs: this.#clock.monotonicMs(), time };
    await makeFolder(folder);
    const names = await backupsIn(folder);
    const [, serial = 0, ...newest] = backupName.exec(names.at(-1) ?? '') ?? [];
    const ageMs = Date.parse(time) - Date.parse(`${newest.join(':')}Z`);
    if (Math.abs(ageMs) < this.#intervalMs) return;
    // A backup under a wrong date, and the next under the right one, would replace two older backups.
    if (ageMs < 0 && this.#clock.monotonicMs() - this.#startedMs < clockGraceMs) return;
    const name = `godwit-${`${Number(serial) + 1}`.padStart(8, '0')}-${time.slice(0, 19).replaceAll(':', '')}Z`;
    const unfinished = join(folder, unfinishedName);
    await rm(unfinished, { recursive: true, force: true });
    try {
      await this.#copyTo(join(unfinished, name));
      await rename(join(unfinished, name), join(folder, name));
      await (await NodeDisk.open(folder)).syncDirectory();
      // A half-deleted backup must not keep the name of a whole one.
      for (const old of [...names, name].slice(0, -keep))
        await rename(join(folder, old), join(unfinished, old));
    } finally {
      await rm(unfinished, { recursive: true, force: true });
    }
    this.#log.info('made and verified a backup', { folder: join(folder, name) });
  }

  /** Begins again after each damaged file that the broker can set aside. */
  async #copyTo(target: string): Promise<void> {
    const { streams, ...source } = this.#source;
    const checked = new Set<string>();
    while (true) {
      try {
        return await this.#inThread({ ...source, target });
      } catch (error) {
        const file = damagedFileOf(error);
        if (file === undefined || checked.has(file)) throw error;
        checked.add(file);
        if (!(await streams?.setDamageAside?.(file))) throw error;
      }
    }
  }

  async #inThread(workerData: BackupJob): Promise<void> {
    const entry = new URL(
      `../threads/backup-worker${extname(import.meta.filename)}`,
      import.meta.url,
    );
    // Loaded through an import, because a worker from a file fails under `node --input-type`.
    const worker = new Worker(`import(${JSON.stringify(entry)})`, { eval: true, workerData });
    try {
      const [code] = await once(worker, 'exit', { signal: this.#stopping.signal });
      if (code !== 0) throw new Error(`its thread has ended with code ${code}`);
    } finally {
      await worker.on('error', () => {}).terminate();
    }
  }
}

function damagedFileOf(error: unknown = {}): string | undefined {
  const { damagedFile, problems } = error as { damagedFile?: string; problems?: DataProblem[] };
  return damagedFile ?? problems?.[0].file;
}
