/**
 * Makes a verified backup at an interval, and keeps the newest ones of this data. Their names begin
 * with a serial number, so a wrong clock never makes it delete the wrong backup.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { backupAlarms, type StorageFacts } from '@godwit/admin/storage-facts';
import { type Clock, sleep, systemClock } from '@godwit/runtime';
import type { AcceptLog, Streams } from '@godwit/storage';
import type { BackupConfig } from '../../config/sections/server-keys.ts';
import type { Log } from '../../log/log.ts';
import { repairCommand } from '../storage-error.ts';
import { backupName, noteName, timeOf } from './backup-names.ts';
import {
  type BackupJob,
  BackupProcess,
  type DriveError,
  folderState,
  type Listing,
} from './backup-process.ts';

export interface BackupSource extends Omit<BackupJob, 'folder' | 'settings'> {
  /** Returns the configuration in use, which a reload may change, and its file. */
  readonly settings?: () => BackupJob['settings'];
  /** The broker's `limits.memoryBudgetBytes`, which also sizes the buffers of a backup. */
  readonly budgetBytes?: number;
  /** The running broker's streams. A backup may be the first to read their damage. */
  readonly streams?: Streams | undefined;
  /** The running broker's accept log, which stores the identity of the data. */
  readonly accepts?: AcceptLog | undefined;
}

const checkMs = 60_000;
const retryMs = 15 * 60_000;
/** While the clock is behind the newest backup, no backup begins this soon after the start. */
const clockGraceMs = 15 * 60_000;
/** Upper bound on the wait for the drive to delete an abandoned backup. */
const cleanMsMax = 5_000;

export class BackupSchedule {
  readonly #config: BackupConfig;
  readonly #source: BackupSource;
  readonly #clock: Clock;
  readonly #log: Pick<Log, 'info' | 'error'>;
  readonly #stopping = new AbortController();
  readonly #startedMs: number;
  readonly #running: Promise<void>;
  #error: DriveError | undefined;
  #listing: Listing | undefined;
  /** The backup folder's state when its backups were last listed; undefined forces a new listing. */
  #listedState: string | undefined;
  #listedMs = 0;
  /** The name of the newest backup of this data that this run has seen or made. */
  #newest: string | undefined;
  #isFirstLook = true;
  #hasMadeBackup = false;
  /** The files of the installation that the newest backup lacks. */
  #leftOut: readonly string[] = [];
  /** The names of the backups of other data that the log has reported. */
  #others = '';
  /** The needs of a restore that the log has reported. */
  #needs = '';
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
    const isUnknown = this.#isFirstLook && this.#listing === undefined && !isOverdue;
    return {
      folder: this.#config.folder,
      error: this.#error?.message,
      // A cluster's backup reads the log servers, and not the data directory.
      isDataDamaged: !this.#source.cluster && this.#error?.damagedFile !== undefined,
      overdueSince: isOverdue ? due.time : undefined,
      ...(this.#error?.mismatch && { mismatch: this.#error.mismatch }),
      ...(this.#leftOut.length > 0 && { leftOut: this.#leftOut }),
      verifiedAtMs: timeOf(this.#newest) || (isUnknown ? undefined : 0),
    };
  }

  /** Abandons a backup that is under way. */
  close(): Promise<void> {
    this.#stopping.abort();
    return this.#running;
  }

  get #job(): BackupJob {
    const { folder, installation } = this.#config;
    const { dataDir, cluster, cacheDir, settings } = this.#source;
    return {
      folder,
      dataDir,
      cluster,
      cacheDir,
      settings: installation ? settings?.() : undefined,
    };
  }

  get #intervalMs(): number {
    return this.#config.intervalHours * 3_600_000;
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopping;
    await this.#identityStored();
    while (!signal.aborted) {
      const before = this.#error?.message;
      const drive = new BackupProcess(signal);
      const error: DriveError | undefined = await this.#backUpIfDue(drive).catch(thrown => thrown);
      void drive.kill();
      if (signal.aborted) return;
      this.#error = error;
      this.#isFirstLook = false;
      // Looking for a missing disk costs little, so it needs no long pause.
      const hasFailed = error !== undefined && error.mismatch === undefined;
      if (!hasFailed) this.#due = null;
      if (error !== undefined && (hasFailed || error.message !== before)) {
        const { folder } = this.#config;
        const [{ nextStep }] = backupAlarms(this.facts!, repairCommand(this.#source.dataDir));
        this.#log.error('the backup has failed', { folder, error: error.message, nextStep });
      }
      await sleep(this.#clock, hasFailed ? retryMs : checkMs, signal);
    }
  }

  /** New data gets its identity with the broker's first mark, which may not be written yet. */
  async #identityStored(): Promise<void> {
    const { accepts } = this.#source;
    if (accepts === undefined) return;
    const stored = new AbortController();
    accepts.settle(() => stored.abort());
    // On a full disk the mark has to wait, and a backup must not wait with it.
    await sleep(this.#clock, checkMs, AbortSignal.any([stored.signal, this.#stopping.signal]));
  }

  async #backUpIfDue(drive: BackupProcess): Promise<void> {
    const { folder, keep } = this.#config;
    const time = new Date(this.#clock.wallMs()).toISOString();
    // Noted first, because a network drive may hang at any call.
    this.#due ??= { monotonicMs: this.#clock.monotonicMs(), time };
    const listing = await this.#list(drive, time);
    if (listing === undefined) return;
    const { all, own, hasUnfinished } = listing;
    this.#newest = own.at(-1) ?? this.#newest;
    this.#leftOut = listing.leftOut;
    this.#reportNeeds(listing.needs?.join(', ') ?? '');
    this.#reportOthers(all.filter(name => !own.includes(name)).join(' '));
    if (!this.#isDue(listing, time)) return;
    // If the last attempt has ended the broker, another one at each start would keep the broker down.
    if (this.#isFirstLook && hasUnfinished)
      throw new Error(
        'the broker ended during the last attempt, perhaps by a power cut or for lack of memory; the next begins 15 minutes after the start',
      );
    const [, serial = 0] = backupName.exec(all.at(-1) ?? '') ?? [];
    const name = `godwit-${`${Number(serial) + 1}`.padStart(8, '0')}-${time.slice(0, 19).replaceAll(':', '')}Z`;
    try {
      await drive.call('clean', folder);
      const leftOut = await this.#copy(drive, name);
      await drive.call('commit', { folder, name, expired: [...own, name].slice(0, -keep) });
      this.#newest = name;
      this.#leftOut = leftOut;
      this.#hasMadeBackup = true;
      await drive.call('clean', folder);
    } catch (error) {
      this.#listedState = undefined;
      await drive.call('clean', folder).catch(() => this.#abandon(drive));
      throw error;
    }
    this.#log.info('made and verified a backup', { folder: join(folder, name) });
    if (this.#leftOut.length > 0)
      this.#log.error('the backup lacks some files', {
        files: this.#leftOut,
        nextStep: 'if the broker may not read a file, repeat "godwit setup --backup" as root',
      });
  }

  #reportNeeds(needs: string): void {
    if (needs !== '' && needs !== this.#needs)
      this.#log.info('a restore also needs things that no backup holds', { needs });
    this.#needs = needs;
  }

  /** Resolves with undefined, and starts no Node process, if nothing has changed or is due. */
  async #list(drive: BackupProcess, time: string): Promise<Listing | undefined> {
    const { folder, dataDir } = this.#job;
    const entries = await folderState(folder, this.#stopping.signal);
    const state = entries && `${existsSync(join(dataDir, noteName))} ${entries}`;
    if (state !== undefined && state === this.#listedState) {
      // The disk may have changed twice around the last listing, so a mismatch is checked again.
      const isRecent = this.#clock.monotonicMs() - this.#listedMs < retryMs;
      if (this.#error?.mismatch && isRecent) throw this.#error;
      if (!this.#error && !this.#isDue(this.#listing!, time)) return undefined;
    }
    this.#listedState = state;
    this.#listedMs = this.#clock.monotonicMs();
    const identities = this.#listing?.identities;
    this.#listing = await drive.call('list', { ...this.#job, identities });
    return this.#listing;
  }

  #isDue({ own, isOutdated }: Listing, time: string): boolean {
    if (isOutdated && !this.#hasMadeBackup) return true;
    const ageMs = Date.parse(time) - timeOf(own.at(-1));
    if (Math.abs(ageMs) < this.#intervalMs) return false;
    // A backup under a wrong date, and the next under the right one, would replace two older backups.
    return !(ageMs < 0 && this.#clock.monotonicMs() - this.#startedMs < clockGraceMs);
  }

  /** Ends an attempt and deletes its files, unless the drive hangs. The next attempt deletes the rest. */
  async #abandon(drive: BackupProcess): Promise<void> {
    const done = new AbortController();
    const cleaner = new BackupProcess(done.signal);
    const cleaned = drive.kill().then(() => cleaner.call('clean', this.#config.folder));
    await Promise.race([cleaned.catch(() => {}), sleep(systemClock, cleanMsMax, done.signal)]);
    done.abort();
    void cleaner.kill();
  }

  #reportOthers(backups: string): void {
    if (backups !== '' && backups !== this.#others) {
      this.#log.error(
        'some backups belong to other data or are unreadable, and are never deleted',
        {
          folder: this.#config.folder,
          backups,
          nextStep:
            'check that the broker has the right data, and move those backups out of the folder',
        },
      );
    }
    this.#others = backups;
  }

  /** Begins again after each damaged file that the broker can set aside. */
  async #copy(drive: BackupProcess, name: string): Promise<readonly string[]> {
    const { streams, budgetBytes = 0 } = this.#source;
    const checked = new Set<string>();
    while (true) {
      try {
        return await drive.call('copy', { ...this.#job, name, budgetBytes });
      } catch (error) {
        const file = (error as DriveError).damagedFile;
        if (file === undefined || checked.has(file)) throw error;
        checked.add(file);
        if (!(await streams?.setDamageAside?.(file))) throw error;
      }
    }
  }
}
