/** The stored side of the state log: its files and tables. */

import type { Random } from '@godwit/runtime';
import { Quota } from '@godwit/storage/adapter';
import type { Journal } from '../journal.ts';
import type { LocalLimits } from '../local-limits.ts';
import type { LocalStats } from '../local-stats.ts';
import { LogCache } from '../log/log-cache.ts';
import { LogCleaner } from '../log/log-cleaner.ts';
import { LogReader } from '../log/log-reader.ts';
import { Mover } from '../log/mover.ts';
import type { FoundRecord } from '../log/segment-scan.ts';
import type { SegmentSet } from '../log/segment-set.ts';
import type { SegmentedLog } from '../log/segmented-log.ts';
import { STATE_SEQUENCE } from '../log/unlisted-files.ts';
import { HeldValues } from './held-values.ts';
import { ScannedValues } from './scanned-values.ts';
import { readItems, scanItems, tableNames, writePut } from './state-items.ts';

/** Tables are read once, in disk order, so the cache only has to hold the read-ahead. */
const CACHE_BYTES_MAX = 4 * 1024 * 1024;

/** A backstop: the server bounds its settings at half of this size. */
const SETTING_BYTES_MAX = 64 * 1024 * 1024;

/** The tables' numbers in the log. They are stored and must never change. */
export const Code = {
  sessions: 1,
  subscriptions: 2,
  retained: 3,
  wills: 4,
  bans: 5,
  users: 6,
  settings: 7,
} as const;

/** A value that cleaning will rewrite. */
interface MovingValue {
  readonly held: HeldValues;
  readonly key: string;
  /** The value's address before the move. */
  readonly address: number;
  readonly bytes: Uint8Array;
}

export interface StateStoreOptions {
  readonly journal: Journal;
  readonly stats: LocalStats;
  readonly limits: Required<LocalLimits>;
  readonly log: SegmentedLog;
  readonly set: SegmentSet;
  readonly random: Random;
  /** Upper bound on the values that stay in memory between the scan and the load, in bytes. */
  readonly scannedBytesMax: number;
  /** The disk's name in error messages. */
  readonly disk: string;
  readonly onError: (error: unknown) => void;
}

export class StateStore {
  readonly log: SegmentedLog;
  readonly set: SegmentSet;
  readonly sessions: HeldValues;
  readonly subscriptions: HeldValues;
  readonly retained: HeldValues;
  readonly wills: HeldValues;
  readonly bans: HeldValues;
  readonly users: HeldValues;
  readonly settings: HeldValues;
  readonly reader: LogReader;
  readonly mover: Mover<MovingValue>;
  readonly cleaner: LogCleaner<MovingValue>;
  readonly #stats: LocalStats;
  readonly #tables: readonly HeldValues[];

  constructor(options: StateStoreOptions) {
    const { journal, stats, limits, log, set, disk, random, onError } = options;
    const scanned = new Quota('scanned values', options.scannedBytesMax);
    const table = (code: number, name: string, bytesMax: number): HeldValues =>
      new HeldValues(
        code,
        new Quota(name, bytesMax),
        set,
        random.uint32(),
        new ScannedValues(scanned),
      );
    this.log = log;
    this.set = set;
    this.#stats = stats;
    this.sessions = table(Code.sessions, 'sessions', limits.sessionBytesMax);
    this.subscriptions = table(Code.subscriptions, 'subscriptions', limits.subscriptionBytesMax);
    this.retained = table(Code.retained, 'retained messages', limits.retainedBytesMax);
    this.wills = table(Code.wills, 'wills', limits.willBytesMax);
    this.bans = table(Code.bans, 'bans', limits.banBytesMax);
    this.users = table(Code.users, 'users', limits.userBytesMax);
    this.settings = table(Code.settings, 'settings', SETTING_BYTES_MAX);
    const { sessions, subscriptions, retained, wills, bans, users, settings } = this;
    this.#tables = [sessions, subscriptions, retained, wills, bans, users, settings];
    this.reader = new LogReader(set, new LogCache(CACHE_BYTES_MAX), disk, stats);
    this.mover = new Mover({
      counts: ({ held, key, address }) => held.counts(key, address),
      write: (to, { held, key, bytes }) => writePut(to, held.code, key, bytes),
      stored: ({ held, key, bytes }, address) => held.moved(key, address, bytes.length),
    });
    this.cleaner = new LogCleaner({
      journal,
      stats,
      set,
      reader: this.reader,
      segmentBytes: limits.segmentBytes,
      segmentBytesMin: limits.segmentBytesMin,
      liveBytes: () => this.liveBytes,
      collect: (record, bodyAddress, items) => this.#collect(record, bodyAddress, items),
      move: items => {
        const moved = this.mover.move(items);
        journal.kick();
        return moved;
      },
      onError,
    });
  }

  /** Bytes of the current values of all tables. */
  get liveBytes(): number {
    return this.#tables.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** The number of keys in each table, by the table's name. */
  get counts(): Record<string, number> {
    return Object.fromEntries(tableNames.map(name => [name, this[name].size]));
  }

  /** Applies a record of an earlier run to the tables. */
  restore({ body }: FoundRecord, bodyAddress: number): void {
    this.#stats.scannedBytes += body.length;
    scanItems(body, (code, keyStart, keyEnd, at, length) => {
      if (at < 0) this.#table(code).removed(body.toString('utf8', keyStart, keyEnd));
      else this.#table(code).restored(body, bodyAddress, keyStart, keyEnd, at, length);
    });
  }

  /** Frees the scanned values of the tables that were not loaded. */
  dropScanned(): void {
    for (const { scanned } of this.#tables) scanned.clear();
  }

  /** Closes the files. With `inOrder`, syncs the log first. */
  async close(inOrder: boolean): Promise<void> {
    this.dropScanned();
    await this.cleaner.quiet();
    if (inOrder) await this.log.seal(STATE_SEQUENCE).catch(() => {});
    await this.log.close();
  }

  #collect({ body }: FoundRecord, bodyAddress: number, items: MovingValue[]): number {
    let size = 0;
    readItems(body, {
      put: (code, key, at, length) => {
        const held = this.#table(code);
        const address = bodyAddress + at;
        if (!held.counts(key, address)) return;
        items.push({ held, key, address, bytes: body.subarray(at, at + length) });
        size += key.length + length;
      },
      remove: () => {},
    });
    return size;
  }

  #table(code: number): HeldValues {
    const table = this.#tables[code - 1];
    if (table === undefined) throw new Error(`an item of the unknown table ${code}`);
    return table;
  }
}
