/**
 * The stored side of the accept log: its files, entry index and marks, and the code that reads,
 * moves and loads them.
 */

import type { Clock } from '@godwit/runtime';
import type { AcceptLogVisitor } from '@godwit/storage';
import type { Disk } from '../disk/disk.ts';
import type { Journal } from '../journal.ts';
import type { LocalStats } from '../local-stats.ts';
import type { FileList } from '../log/file-list.ts';
import { LogCache } from '../log/log-cache.ts';
import { LogCleaner } from '../log/log-cleaner.ts';
import { RECORD_HEADER_BYTES } from '../log/log-format.ts';
import { LogReader } from '../log/log-reader.ts';
import { Mover } from '../log/mover.ts';
import { type BegunSegment, closeSegments, readSegments } from '../log/segment-files.ts';
import type { FoundRecord } from '../log/segment-scan.ts';
import type { SegmentSet } from '../log/segment-set.ts';
import type { SegmentedLog } from '../log/segmented-log.ts';
import type { AcceptBatch } from './accept-batch.ts';
import { MOVED_BYTES, readRecord, writeMoved } from './accept-items.ts';
import { AcceptLoader } from './accept-loader.ts';
import { EntryIndex } from './entry-index.ts';
import { MarkBook } from './mark-book.ts';

/**
 * Positions skipped at each start. Marks may refer to offers that never reached the disk, so the
 * gap is larger than the number of such offers can be.
 */
export const POSITIONS_LEFT_OUT: number = 2 ** 30;

/** Converts an offset in an unwritten batch to a negative address, and back. */
export function placeInBatch(at: number): number {
  return -1 - at;
}

/** An entry that the cleaner rewrites at the end of the log. */
interface MovingEntry {
  readonly position: number;
  /** The entry's address before the move. */
  readonly address: number;
  readonly bytes: Uint8Array;
}

export interface AcceptStoreOptions {
  readonly disk: Disk;
  readonly list: FileList;
  readonly journal: Journal;
  readonly stats: LocalStats;
  readonly log: SegmentedLog;
  readonly set: SegmentSet;
  readonly cacheBytesMax: number;
  readonly segmentBytes: number;
  readonly segmentBytesMin: number;
  readonly reportsUncertain: boolean;
  readonly onError: (error: unknown) => void;
}

export class AcceptStore {
  readonly log: SegmentedLog;
  readonly set: SegmentSet;
  readonly index: EntryIndex = new EntryIndex();
  readonly marks: MarkBook;
  readonly cache: LogCache;
  readonly reader: LogReader;
  readonly mover: Mover<MovingEntry>;
  readonly cleaner: LogCleaner<MovingEntry>;
  /** Bytes of entries that the disk had room for when the log was loaded. */
  capacityBytes: number = Number.POSITIVE_INFINITY;
  /** The previous run has not stopped in order, and the engine is to report that. */
  isUncertain = false;
  readonly #reportsUncertain: boolean;
  readonly #disk: Disk;
  readonly #list: FileList;
  readonly #stats: LocalStats;
  #begun: readonly BegunSegment[] = [];
  #loading: Promise<unknown> = Promise.resolve();
  #opened = false;

  constructor(options: AcceptStoreOptions) {
    const { disk, journal, stats, log, set, segmentBytes, onError } = options;
    this.log = log;
    this.set = set;
    this.marks = new MarkBook(set);
    this.cache = new LogCache(options.cacheBytesMax);
    this.reader = new LogReader(set, this.cache, disk.name, stats);
    this.mover = new Mover({
      counts: ({ position, address }) => this.index.addressOf(position) === address,
      write: (to, { position, bytes }) => writeMoved(to, position, bytes),
      stored: ({ position, address }, now) => {
        this.index.move(position, now);
        set.count(address, -1);
        set.count(now, 1);
      },
    });
    this.cleaner = new LogCleaner({
      journal,
      stats,
      set,
      reader: this.reader,
      segmentBytes,
      segmentBytesMin: options.segmentBytesMin,
      liveBytes: () => this.liveBytes,
      collect: (record, bodyAddress, items) => this.#collect(record, bodyAddress, items),
      move: items => {
        const moved = this.mover.move(items);
        journal.kick();
        return moved;
      },
      onError,
    });
    this.#reportsUncertain = options.reportsUncertain;
    this.#disk = disk;
    this.#list = options.list;
    this.#stats = stats;
  }

  /** Bytes that the live entries and marks would take if they were written anew. */
  get liveBytes(): number {
    const { entryBytes, entries } = this.#stats;
    return entryBytes + entries * MOVED_BYTES + this.marks.bytes;
  }

  /** Registers the segments of earlier runs for `load` to read. */
  open(begun: readonly BegunSegment[]): void {
    this.#begun = begun;
  }

  /** Loads the existing segments and begins a new one. Returns this run's first position. */
  load(visitor: AcceptLogVisitor, clock: Clock): Promise<number> {
    const loading = this.#load(visitor, clock);
    this.#loading = loading.catch(() => {});
    return loading;
  }

  /** Records that a batch was stored with its body at `bodyAddress`. */
  entriesStored({ first, last, writer }: AcceptBatch, bodyAddress: number): void {
    let stored = 0;
    for (let position = first; position <= last; position += 1) {
      const at = this.index.addressOf(position);
      // The entry may have been released during the write.
      if (Number.isNaN(at)) continue;
      this.index.move(position, bodyAddress + placeInBatch(at));
      stored += 1;
    }
    this.set.at(bodyAddress).live += stored;
    const from = bodyAddress - RECORD_HEADER_BYTES;
    this.cache.addWritten(
      from,
      writer.block,
      writer.start,
      RECORD_HEADER_BYTES + writer.bodyBytes,
      stored,
    );
  }

  /**
   * Closes the files. With `inOrder`, first syncs the log and records `position` as the next one.
   */
  async close(inOrder: boolean, position: number): Promise<void> {
    await this.#loading;
    await this.cleaner.quiet();
    await closeSegments(this.#begun);
    if (!this.#opened) return;
    if (inOrder) await this.log.seal(position).catch(() => {});
    await this.log.close();
  }

  async #load(visitor: AcceptLogVisitor, clock: Clock): Promise<number> {
    const begun = this.#begun;
    this.#begun = [];
    const { index, marks, set } = this;
    const onHeld = (length: number): void => {
      this.#stats.entries += 1;
      this.#stats.entryBytes += length;
    };
    const loader = new AcceptLoader({ set, index, marks, visitor, onHeld });
    let sealAddress = -1;
    const last = await readSegments(this.#disk, begun, this.#list, set, (record, bodyAddress) => {
      this.#stats.scannedBytes += record.body.length;
      loader.record(record, bodyAddress);
      if (record.body.length === 0) sealAddress = bodyAddress;
    });
    const newest = set.segments.at(-1);
    const wasSealed = newest === undefined || newest.base + newest.end === sealAddress;
    this.isUncertain = this.#reportsUncertain && !wasSealed;
    this.#opened = true;
    const freeBytes = (await this.#disk.freeBytes?.()) ?? Number.POSITIVE_INFINITY;
    // The log's files may take twice the bytes of its entries.
    this.capacityBytes = Math.floor((freeBytes + set.bytes) / 2);
    await loader.finish(clock);
    const position = last + POSITIONS_LEFT_OUT;
    await this.log.open(position);
    return position;
  }

  #collect(record: FoundRecord, bodyAddress: number, items: MovingEntry[]): number {
    let size = 0;
    readRecord(record, {
      entry: (position, at, length) => {
        const address = bodyAddress + at;
        if (this.index.addressOf(position) !== address) return;
        items.push({ position, address, bytes: record.body.subarray(at, at + length) });
        size += MOVED_BYTES + length;
      },
      mark: (key, at, length) => {
        if (this.marks.moveFrom(key, bodyAddress + at)) size += length;
      },
      forgotten: () => {},
    });
    return size;
  }
}
