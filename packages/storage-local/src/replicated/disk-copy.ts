/** A node's copy of the cluster's data directory, built from the logs and kept up to date. */
import type { Clock } from '@godwit/runtime';
import { checkSuperblock } from '../data-directory.ts';
import type { Disk } from '../disk/disk.ts';
import { SUPERBLOCK, writeText } from '../disk/whole-files.ts';
import { FileLogReader, StaleCopyError } from './file-log-reader.ts';
import { FileLogWriter } from './file-log-writer.ts';
import { prefixOf } from './file-record.ts';
import type { HomeLease } from './home-lease.ts';
import type { HomeRecord } from './home-record.ts';
import type { CopyPosition } from './log-position.ts';
import { ReplicatedDisk } from './replicated-disk.ts';
import { type Logs, throughElection } from './replicated-log.ts';
import { WatchedDisk } from './watched-disk.ts';

/** Takes one call at a time, and none after a successful `takeOver`. */
export class DiskCopy {
  /** No file is open between calls, so the folder may be renamed and this replaced. */
  files: Disk;
  readonly #logs: Logs;
  readonly #clock: Clock;
  readonly #readers = new Map<string, FileLogReader>();
  #superblock = '';
  #dataId: string | null = null;

  constructor(files: Disk, logs: Logs, clock: Clock) {
    this.files = files;
    this.#logs = logs;
    this.#clock = clock;
  }

  /** Number of records read from all file logs together, trimmed ones included. */
  get position(): number {
    return this.#readers.values().reduce((sum, { number }) => sum + number, 0);
  }

  /** What the files hold. Valid only after a successful `catchUp`, until the next call. */
  get checkpoint(): CopyPosition {
    const logs = Array.from(this.#readers, ([prefix, { position }]) => [prefix, position]);
    return { dataId: this.#dataId!, logs: Object.fromEntries(logs) };
  }

  /**
   * As the first call: goes on from a checkpoint of these files, so that only later records are
   * read. Whatever was written after the checkpoint is discarded, since the logs may lack it.
   */
  async resume({ dataId, logs }: CopyPosition): Promise<void> {
    const kept = new Set(Object.values(logs).flatMap(({ files }) => files.map(([name]) => name)));
    for (const name of await this.files.list()) {
      if (prefixOf(name) !== undefined && !kept.has(name)) await this.files.remove(name);
    }
    for (const [prefix, position] of Object.entries(logs)) {
      await this.#readerOf(prefix).resume(this.files, position);
    }
    this.#dataId = dataId;
  }

  /**
   * Applies what the logs of `home` have now. After `EngineError`, `io`, it may be called again;
   * after any other error the copy is unusable.
   * @param isThorough asks all replicas where each log ends, which costs many requests
   */
  async catchUp(home: HomeRecord, signal?: AbortSignal, isThorough = false): Promise<void> {
    await this.#follow(home);
    for (const prefix of home.logs)
      await this.#readerOf(prefix).catchUp(this.files, signal, isThorough);
  }

  /** The prefixes of the logs that this copy has not read up to `home.cut`. */
  logsBehind({ logs, cut = {} }: HomeRecord): string[] {
    return logs.filter(prefix => !(prefix in cut) || this.#readerOf(prefix).number < cut[prefix]);
  }

  /** Reads exactly up to `home.cut`. Resolves with false if there is no cut, or the copy is past it. */
  async advanceToCut(home: HomeRecord): Promise<boolean> {
    const { cut = {}, logs } = home;
    await this.#follow(home);
    if (!logs.every(prefix => this.#readerOf(prefix).number <= cut[prefix])) return false;
    for (const prefix of logs) await this.#readerOf(prefix).advanceTo(this.files, cut[prefix]);
    return true;
  }

  /**
   * Reads each log to its end, shuts out the previous home, and waits until that home has stopped
   * serving. A failure ends the lease, and so does a disk that hangs.
   *
   * @param roomBytes returns the free bytes on the fullest log server
   */
  async takeOver(
    lease: HomeLease,
    roomBytes: () => number = () => Number.POSITIVE_INFINITY,
  ): Promise<ReplicatedDisk> {
    const parts = { files: this.files, logs: this.#logs, clock: this.#clock, lease, roomBytes };
    const writers = new Map<string, FileLogWriter>();
    const files = new WatchedDisk(this.files, lease, this.#clock);
    try {
      await this.#follow(lease.record, files);
      for (const prefix of lease.record.logs)
        writers.set(prefix, await this.#fence(prefix, lease, files));
      for (const reader of this.#readers.values()) await reader.checkEnd(files);
      await lease.outlastPrevious();
      return new ReplicatedDisk({ ...parts, writers });
    } catch (error) {
      lease.end(error);
      throw error;
    }
  }

  #fence(prefix: string, lease: HomeLease, files: Disk): Promise<FileLogWriter> {
    const reader = this.#readerOf(prefix);
    return FileLogWriter.fence(this.#logs.of(prefix), lease, this.#clock, async () => {
      await throughElection(this.#clock, () =>
        reader.catchUp(files).catch(error => {
          // A failed read is harmless once a record is known: the fence fails if others follow it.
          if (error.code !== 'io' || reader.term === 0) throw error;
        }),
      );
      return reader.position;
    });
  }

  async #follow({ dataId, superblock }: HomeRecord, files: Disk = this.files): Promise<void> {
    this.#dataId ??= dataId;
    if (dataId !== this.#dataId) throw new StaleCopyError('the data of the cluster was replaced');
    if (superblock === this.#superblock) return;
    await writeText(files, SUPERBLOCK, superblock);
    await checkSuperblock(files);
    this.#superblock = superblock;
  }

  #readerOf(prefix: string): FileLogReader {
    const reader = this.#readers.get(prefix) ?? new FileLogReader(this.#logs.of(prefix), prefix);
    this.#readers.set(prefix, reader);
    return reader;
  }
}
