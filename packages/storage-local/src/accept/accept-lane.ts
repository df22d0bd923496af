/**
 * Writes the accept log in batches and notifies the callers that wait for them. Entries that nobody
 * waits for are synced later. They are written at once, so that they survive a kill, unless they may
 * be buffered or a batch is about to begin. When the disk is full, entries wait for space, while
 * marks still go to the reserve.
 */

import type { Clock, Timer } from '@godwit/runtime';
import { EngineError } from '@godwit/storage';
import type { Journal, Lane } from '../journal.ts';
import { RECORD_HEADER_BYTES } from '../log/log-format.ts';
import { LogWriter } from '../log/log-writer.ts';
import { AcceptBatch } from './accept-batch.ts';
import type { AcceptStore } from './accept-store.ts';
import { heldRuns, shrunk } from './held-runs.ts';
import { SettleQueue } from './settle-queue.ts';

/** Upper bound on the batches that wait for a delayed sync. They stay in memory until then. */
const UNSYNCED_BATCHES_MAX = 4096;

/** Longest time that a changed mark or a buffered entry waits for a batch to join, without autosave. */
const BUFFER_MS = 100;

export interface AcceptLaneOptions {
  readonly clock: Clock;
  readonly journal: Journal;
  readonly store: AcceptStore;
  /** A batch closes at this size, and so many bytes end the delay of a sync. */
  readonly batchBytesMax: number;
  /** All entries up to this position are durable. */
  readonly onAccepted: (upTo: number) => void;
  /** Called when the free space may have changed. */
  readonly onRoom: () => void;
}

export class AcceptLane implements Lane {
  readonly #clock: Clock;
  readonly #journal: Journal;
  readonly #store: AcceptStore;
  readonly #batchBytesMax: number;
  readonly #onAccepted: (upTo: number) => void;
  readonly #onRoom: () => void;
  readonly #settles = new SettleQueue();
  /** Callers that wait only for marks, so entries that find no room do not hold them up. */
  readonly #markSettles = new SettleQueue();
  /** The callers of {@link save} that still wait. */
  readonly #savers = new Set<() => void>();
  readonly #bufferMs: number;
  /** Writes marks without entries. */
  readonly #markWriter = new LogWriter();
  /** Queued batches, oldest first. New entries go to the last batch. */
  #batches: AcceptBatch[] = [];
  #last: AcceptBatch | null = null;
  /** The batch being written; null if the write has no entries. */
  #batch: AcceptBatch | null = null;
  /** The writer whose buffer the next batch may share. */
  #before: LogWriter | null = null;
  #accepted = 0;
  /** The last position that is in the files, synced or not. */
  #written = 0;
  /** The last position that was added. */
  #added = 0;
  /** The last position whose write may not be delayed. */
  #due = 0;
  /** The last position whose sync may not be delayed. */
  #urgent = 0;
  /** The written batches that wait for their sync. The log reads their entries from here. */
  readonly #unsynced: AcceptBatch[] = [];
  /** Bytes of the entries that were added since the last sync. */
  #delayedBytes = 0;
  /** The log is loaded. Until then the lane neither writes nor removes segments. */
  #isOpen = false;
  #parked = false;
  /** True while the disk has no space even for marks. */
  #reserveFull = false;
  #closing = false;
  #marksDue = false;
  /** Number of dead segments at the time when the current batch took its marks. */
  #deadSegments = 0;
  #bufferTimer: Timer | null = null;
  /** A mark or entry has been buffered since a batch last took all of them. */
  #isTouched = false;
  /** The monotonic time at which a batch last took all marks and entries. */
  #emptiedAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: AcceptLaneOptions) {
    this.#clock = options.clock;
    this.#journal = options.journal;
    this.#store = options.store;
    this.#batchBytesMax = options.batchBytesMax;
    this.#onAccepted = options.onAccepted;
    this.#onRoom = options.onRoom;
    this.#bufferMs = options.journal.autosaveMs || BUFFER_MS;
    options.journal.add(this);
  }

  /** The last position that is durable. */
  get accepted(): number {
    return this.#accepted;
  }

  /** Whether entries wait for room. */
  get parked(): boolean {
    return this.#parked;
  }

  /** Whether nothing is left to be written. */
  get empty(): boolean {
    const isSettled = this.#settles.empty && this.#markSettles.empty;
    return this.#accepted === this.#added && !this.#store.marks.dirty && isSettled;
  }

  /** Begins after position `accepted`. */
  open(accepted: number): void {
    this.#accepted = accepted;
    this.#written = accepted;
    this.#added = accepted;
    this.#isOpen = true;
  }

  /** Encodes an entry and returns its offset in its batch. */
  add(
    position: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    canWait: boolean,
    canBuffer: boolean,
    canPace: boolean,
  ): number {
    const autosaves = this.#journal.autosaveMs > 0;
    if (autosaves && this.#isLastFull) this.#shrinkLast();
    let batch = this.#last;
    // With autosave, a new entry is not counted at once, because it may replace one that is still held.
    const uncounted =
      autosaves && !this.#isLastFull && end - start < this.#batchBytesMax ? end - start : 0;
    if (batch === null || this.#isLastFull) batch = this.#newBatch(position);
    const at = batch.add(bytes, start, end);
    this.#added = position;
    this.#delayedBytes += end - start;
    const isSmall =
      this.#delayedBytes - uncounted < this.#batchBytesMax &&
      this.#unsynced.length < UNSYNCED_BATCHES_MAX;
    const mayDelay = canWait && isSmall && !this.#journal.syncsEachEntry;
    if (!(mayDelay && this.#journal.delay(this))) this.#urgent = position;
    if (canBuffer && this.#urgent !== position) this.touched();
    else if (this.#urgent === position || !this.#journal.flushesSoon) {
      this.#due = position;
      if (canPace && isSmall) this.#journal.kickForEntry();
      else this.#journal.kick();
    }
    return at;
  }

  hurry(): void {
    if (this.#urgent === this.#added) return;
    this.#urgent = this.#added;
    this.#journal.kick();
  }

  /** Returns the bytes of an entry that is still in its batch, at the offset from `add`. */
  view(position: number, at: number, length: number): Uint8Array {
    const under = this.#batch;
    const batch =
      under !== null && position <= under.last
        ? under
        : this.#batches.findLast(({ first }) => first <= position)!;
    return batch.writer.view(at, length);
  }

  /** The bytes of a written entry that is not accepted yet; null for any other entry. */
  viewWritten(position: number, address: number, length: number): Uint8Array | null {
    const under = this.#batch;
    const batch =
      under !== null && position >= under.first
        ? under
        : this.#unsynced.findLast(({ first }) => first <= position);
    if (batch === undefined || position > batch.last) return null;
    return batch.writer.view(address - batch.bodyAddress, length);
  }

  /** Schedules a write of the changed marks and the buffered entries. */
  touched(): void {
    this.#isTouched = true;
    if (this.#closing) this.#writeBuffered();
    else this.#bufferTimer ??= this.#clock.after(this.#bufferMs, this.#checkBuffered);
  }

  /** Calls `done` when all marks and entries up to `position` are durable. */
  settle(position: number, done: () => void): void {
    this.#settles.add(position, done);
    this.#urgent = this.#added;
    this.#journal.kick();
  }

  /** Calls `done` when all marks are durable. */
  settleMarks(done: () => void): void {
    this.#markSettles.add(0, done);
    this.#journal.kick();
  }

  /** Resolves when all entries so far are durable, or the disk is full, or the engine has ended. */
  save(): Promise<void> | null {
    if (this.#accepted === this.#added || this.#parked || this.#journal.error !== null) return null;
    return new Promise(resolve => {
      this.#savers.add(resolve);
      this.settle(this.#added, () => {
        this.#savers.delete(resolve);
        resolve();
      });
    });
  }

  /** Writes changed marks without delay from now on. */
  close(): void {
    this.#closing = true;
    this.hurry();
    this.#writeBuffered();
  }

  /** Resumes writing when a full disk has space again. */
  roomIsBack(): void {
    this.#parked = false;
    this.#reserveFull = false;
    this.#urgent = this.#added;
    this.#journal.kick();
    this.#onRoom();
  }

  get waiting(): boolean {
    const { marks, mover, set } = this.#store;
    if (!this.#isOpen) return false;
    if (set.oldestIsDead || this.#owesSync()) return true;
    if (this.#reserveFull) return false;
    return (
      (Math.max(this.#due, this.#urgent) > this.#written && !this.#parked) ||
      this.#settles.ready(this.#accepted) ||
      !this.#markSettles.empty ||
      (this.#marksDue && marks.dirty) ||
      mover.waiting
    );
  }

  take(nowMs: number): void {
    if (!this.#isOpen) return;
    const { marks, mover, set } = this.#store;
    this.#deadSegments = set.deadCount;
    const isHeld = this.#parked || this.#reserveFull;
    if (!isHeld && this.#journal.autosaveMs > 0) this.#dropReleased();
    const batch = isHeld ? null : (this.#batches.shift() ?? null);
    if (batch === this.#last) this.#last = null;
    this.#batch = batch;
    if (batch?.part === 'early') {
      batch.close();
      return;
    }
    this.#marksDue = false;
    mover.take();
    if (this.#reserveFull) return;
    batch?.close();
    if (this.#batches.length === 0) this.#isTouched = false;
    marks.write(batch?.writer ?? this.#markWriter);
    this.#settles.take();
    this.#markSettles.take();
    if (this.#batches.length === 0) this.#emptiedAtMs = nowMs;
    if (batch === null) return;
    batch.writer.seal();
    // A writer without room may hold a large entry, which must not stay in memory.
    this.#before = batch.writer.roomAfter() === null ? null : batch.writer;
  }

  async commit(): Promise<void> {
    if (!this.#isOpen) return;
    const { log, marks, mover, set } = this.#store;
    const needed = this.#bytes();
    const adding = this.#batch !== null;
    const sequence = this.#written + 1;
    const fits = needed === 0 || log.reserveNow(needed, adding);
    if (!fits && !(await log.reserve(needed, adding, sequence))) await this.#handleFullDisk();
    if (this.#journal.error !== null) return;
    const batch = this.#batch;
    const isUrgent = batch === null ? this.#owesSync() : this.#urgent > this.#accepted;
    const isAwaited = this.#settles.taken || this.#markSettles.taken;
    const isNeeded = isUrgent || isAwaited || mover.taken || set.oldestIsDead;
    const sync = isNeeded && batch?.part !== 'early';
    if (mover.writer.bodyBytes > 0) mover.stored(await log.append(mover.writer, sequence));
    const writer = batch?.writer ?? this.#markWriter;
    if (writer.bodyBytes > 0) {
      const bodyAddress = await log.append(writer, batch?.first ?? sequence, sync);
      marks.stored(bodyAddress);
      if (batch !== null) {
        batch.bodyAddress = bodyAddress;
        this.#store.entriesStored(batch, bodyAddress);
      }
    }
    // Marks and entries that nobody waits for are not worth a sync.
    if (sync && !log.synced) await log.sync();
  }

  finish(): void {
    if (!this.#isOpen) return;
    const { log, mover, cleaner } = this.#store;
    const batch = this.#batch;
    this.#batch = null;
    this.#markWriter.clear();
    if (batch !== null) {
      this.#written = batch.last;
      this.#unsynced.push(batch);
    }
    if (log.synced && this.#written > this.#accepted) this.#acceptWritten();
    this.#tellSettled(this.#settles);
    this.#tellSettled(this.#markSettles);
    if (this.#journal.error !== null) return;
    mover.finish(null);
    // Segments that died later may hold entries released by a mark that is not yet written.
    log.retire(this.#deadSegments);
    this.#onRoom();
    if ((this.#parked || this.#reserveFull) && !log.lacksRoom) this.roomIsBack();
    // An entry is read from its batch until it is accepted, so it must keep its address until then.
    if (this.#written > this.#accepted) return;
    if (log.lacksRoom) cleaner.considerWithin(log.reserveBytes);
    else cleaner.consider();
  }

  /** Cancels the timer, so that no more callbacks run. */
  kill(): void {
    this.#bufferTimer?.cancel();
    this.#endSaves();
  }

  fail(error: EngineError): void {
    this.kill();
    this.#store.mover.finish(error);
  }

  #endSaves(): void {
    for (const resolve of this.#savers) resolve();
    this.#savers.clear();
  }

  /** Replaces the oldest queued batch by the runs of its entries that still have a holder. */
  #dropReleased(): void {
    const [batch] = this.#batches;
    if (batch?.part !== null) return;
    if (batch === this.#last) this.#last = null;
    this.#batches = heldRuns(batch, this.#store.index).concat(this.#batches.slice(1));
    this.#due = Math.max(this.#due, batch.last);
  }

  /** Frees the newest batch of its released entries, which then no longer count towards a save. */
  #shrinkLast(): void {
    const full = this.#last!;
    this.#last = shrunk(full, this.#store.index);
    this.#batches[this.#batches.length - 1] = this.#last;
    const freedBytes = full.writer.bodyBytes - this.#last.writer.bodyBytes;
    this.#delayedBytes = Math.max(0, this.#delayedBytes - freedBytes);
  }

  get #isLastFull(): boolean {
    return this.#last !== null && this.#last.writer.bodyBytes >= this.#batchBytesMax;
  }

  /** Somebody waits for an entry that is written, but not synced. */
  #owesSync(): boolean {
    return this.#written > this.#accepted && this.#urgent > this.#accepted;
  }

  #hasUnwritten(): boolean {
    return this.#store.marks.dirty || this.#batches.length > 0;
  }

  /** Bytes needed by the current batch. */
  #bytes(): number {
    const moved = this.#store.mover.writer.bodyBytes;
    const own = (this.#batch?.writer ?? this.#markWriter).bodyBytes;
    return moved === 0 ? own : moved + RECORD_HEADER_BYTES + own;
  }

  #acceptWritten(): void {
    this.#accepted = this.#written;
    this.#delayedBytes = 0;
    this.#journal.tell(() => this.#onAccepted(this.#written));
    while (this.#unsynced.length > 0) this.#unsynced.pop();
  }

  #tellSettled(queue: SettleQueue): void {
    if (!queue.taken) return;
    for (const done of queue.settled(this.#accepted))
      if (this.#journal.error === null) this.#journal.tell(done);
  }

  #newBatch(first: number): AcceptBatch {
    const batch = new AcceptBatch(first, this.#before);
    this.#before = null;
    this.#batches.push(batch);
    this.#last = batch;
    return batch;
  }

  /** Writes the buffered marks and entries, unless a recent batch has left only younger ones. */
  readonly #checkBuffered = (): void => {
    this.#bufferTimer = null;
    if (!this.#isTouched) return;
    const leftMs = Math.floor(this.#emptiedAtMs + this.#bufferMs - this.#clock.monotonicMs());
    if (leftMs > 0 && this.#hasUnwritten())
      this.#bufferTimer = this.#clock.after(leftMs, this.#checkBuffered);
    else this.#writeBuffered();
  };

  #writeBuffered(): void {
    this.#bufferTimer?.cancel();
    this.#bufferTimer = null;
    this.#marksDue = true;
    this.#due = this.#added;
    if (this.#hasUnwritten()) this.#journal.kick();
  }

  /** Handles a full disk: requeues the entries and writes only the marks. */
  async #handleFullDisk(): Promise<void> {
    const { log, marks, mover } = this.#store;
    const batch = this.#batch;
    marks.takeBack();
    this.#markWriter.clear();
    if (mover.taken) mover.finish(new EngineError('full', 'the medium has no room left'));
    if (batch !== null) {
      batch.reduce();
      this.#batches.unshift(batch);
      this.#batch = null;
      this.#parked = true;
      this.#endSaves();
      this.#onRoom();
    }
    marks.write(this.#markWriter);
    const needed = this.#markWriter.bodyBytes;
    if (needed === 0 || (await log.reserve(needed, false, this.#written + 1))) return;
    marks.takeBack();
    this.#settles.putBack();
    this.#markSettles.putBack();
    this.#markWriter.clear();
    this.#reserveFull = true;
  }
}
