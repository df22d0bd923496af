/**
 * Writes the accept log in batches and notifies the callers that wait for them. When the disk is
 * full, entries wait for space, while marks are still written to the reserve.
 */

import type { Clock, Timer } from '@godwit/runtime';
import { EngineError } from '@godwit/storage';
import type { Journal, Lane } from '../journal.ts';
import { RECORD_HEADER_BYTES } from '../log/log-format.ts';
import { LogWriter } from '../log/log-writer.ts';
import { AcceptBatch } from './accept-batch.ts';
import type { AcceptStore } from './accept-store.ts';
import { SettleQueue } from './settle-queue.ts';

/** Longest time that a changed mark waits for a batch to join. */
const MARKS_WAIT_MS = 100;

export interface AcceptLaneOptions {
  readonly clock: Clock;
  readonly journal: Journal;
  readonly store: AcceptStore;
  /** All entries up to this position are durable. */
  readonly onAccepted: (upTo: number) => void;
  /** Called when the free space may have changed. */
  readonly onRoom: () => void;
}

export class AcceptLane implements Lane {
  readonly #clock: Clock;
  readonly #journal: Journal;
  readonly #store: AcceptStore;
  readonly #onAccepted: (upTo: number) => void;
  readonly #onRoom: () => void;
  readonly #settles = new SettleQueue();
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
  /** The log is loaded. Until then the lane neither writes nor removes segments. */
  #isOpen = false;
  #parked = false;
  /** True while the disk has no space even for marks. */
  #reserveFull = false;
  #closing = false;
  #marksDue = false;
  /** Nobody waits for any of the queued entries, and their delay has not ended. */
  #isDelayed = false;
  /** Number of dead segments at the time when the current batch took its marks. */
  #deadSegments = 0;
  #marksTimer: Timer | null = null;

  constructor(options: AcceptLaneOptions) {
    this.#clock = options.clock;
    this.#journal = options.journal;
    this.#store = options.store;
    this.#onAccepted = options.onAccepted;
    this.#onRoom = options.onRoom;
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
    return this.#batches.length === 0 && !this.#store.marks.dirty && this.#settles.empty;
  }

  /** Begins after position `accepted`. */
  open(accepted: number): void {
    this.#accepted = accepted;
    this.#isOpen = true;
  }

  /** Encodes an entry and returns its offset in its batch. */
  add(position: number, bytes: Uint8Array, start: number, end: number, canWait: boolean): number {
    let batch = this.#last;
    const mayDelay = canWait && (this.#batches.length === 0 || (this.#isDelayed && !batch?.full));
    if (batch === null || batch.full) batch = this.#newBatch(position);
    const at = batch.add(bytes, start, end);
    this.#isDelayed = mayDelay && this.#journal.delay();
    if (!this.#isDelayed) this.#journal.kick();
    return at;
  }

  hurry(): void {
    if (!this.#isDelayed) return;
    this.#isDelayed = false;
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

  /** Schedules a write of the changed marks. */
  touched(): void {
    if (this.#closing) this.#writeMarks();
    else this.#marksTimer ??= this.#clock.after(MARKS_WAIT_MS, () => this.#writeMarks());
  }

  /** Calls `done` when all marks and entries up to `position` are durable. */
  settle(position: number, done: () => void): void {
    this.#settles.add(position, done);
    this.#isDelayed = false;
    this.#journal.kick();
  }

  /** Writes changed marks without delay from now on. */
  close(): void {
    this.#closing = true;
    this.hurry();
    this.#writeMarks();
  }

  /** Resumes writing when a full disk has space again. */
  roomIsBack(): void {
    this.#parked = false;
    this.#reserveFull = false;
    this.#isDelayed = false;
    this.#journal.kick();
    this.#onRoom();
  }

  get waiting(): boolean {
    const { marks, mover, set } = this.#store;
    if (!this.#isOpen) return false;
    if (set.oldestIsDead) return true;
    if (this.#reserveFull) return false;
    return (
      (this.#batches.length > 0 && !this.#parked && !this.#isDelayed) ||
      this.#settles.ready(this.#accepted) ||
      (this.#marksDue && marks.dirty) ||
      mover.waiting
    );
  }

  take(): void {
    if (!this.#isOpen) return;
    const { marks, mover, set } = this.#store;
    this.#deadSegments = set.deadCount;
    const isHeld = this.#parked || this.#reserveFull || this.#isDelayed;
    const batch = isHeld ? null : (this.#batches.shift() ?? null);
    if (batch === this.#last) this.#last = null;
    this.#batch = batch;
    this.#marksDue = false;
    mover.take();
    if (this.#reserveFull) return;
    batch?.close();
    marks.write(batch?.writer ?? this.#markWriter);
    this.#settles.take();
    if (batch === null) return;
    batch.writer.seal();
    this.#before = batch.writer;
  }

  async commit(): Promise<void> {
    if (!this.#isOpen) return;
    const { log, mover, set } = this.#store;
    const needed = this.#bytes;
    const adding = this.#batch !== null;
    if (needed > 0 && !(await log.reserve(needed, adding, this.#accepted + 1))) {
      await this.#handleFullDisk();
    }
    if (this.#journal.error !== null) return;
    const entries = this.#batch !== null;
    const sync = entries || mover.taken || this.#settles.taken || set.oldestIsDead;
    await this.#append(sync);
    // Marks that nobody waits for are not worth a sync.
    if (sync && !log.synced) await log.sync();
  }

  finish(): void {
    if (!this.#isOpen) return;
    const { log, mover, cleaner } = this.#store;
    const batch = this.#batch;
    this.#batch = null;
    this.#markWriter.clear();
    if (batch !== null) {
      this.#accepted = batch.last;
      this.#journal.tell(() => this.#onAccepted(batch.last));
    }
    for (const done of this.#settles.settled(this.#accepted)) {
      if (this.#journal.error !== null) return;
      this.#journal.tell(done);
    }
    if (this.#journal.error !== null) return;
    mover.finish(null);
    // Segments that died later may hold entries released by a mark that is not yet written.
    log.retire(this.#deadSegments);
    this.#onRoom();
    if ((this.#parked || this.#reserveFull) && !log.lacksRoom) this.roomIsBack();
    if (!log.lacksRoom) cleaner.consider();
  }

  /** Cancels the timer, so that no more callbacks run. */
  kill(): void {
    this.#marksTimer?.cancel();
  }

  fail(error: EngineError): void {
    this.#marksTimer?.cancel();
    this.#store.mover.finish(error);
  }

  /** Bytes needed by the current batch. */
  get #bytes(): number {
    const moved = this.#store.mover.writer.bodyBytes;
    const own = (this.#batch?.writer ?? this.#markWriter).bodyBytes;
    return moved === 0 ? own : moved + RECORD_HEADER_BYTES + own;
  }

  #newBatch(first: number): AcceptBatch {
    const batch = new AcceptBatch(first, this.#before);
    this.#before = null;
    this.#batches.push(batch);
    this.#last = batch;
    return batch;
  }

  #writeMarks(): void {
    this.#marksTimer?.cancel();
    this.#marksTimer = null;
    this.#marksDue = true;
    if (this.#store.marks.dirty) this.#journal.kick();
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
      this.#onRoom();
    }
    marks.write(this.#markWriter);
    const needed = this.#markWriter.bodyBytes;
    if (needed === 0 || (await log.reserve(needed, false, this.#accepted + 1))) return;
    marks.takeBack();
    this.#settles.putBack();
    this.#markWriter.clear();
    this.#reserveFull = true;
  }

  async #append(beforeSync: boolean): Promise<void> {
    const { log, marks, mover } = this.#store;
    const sequence = this.#accepted + 1;
    if (mover.writer.bodyBytes > 0) mover.stored(await log.append(mover.writer, sequence));
    const batch = this.#batch;
    const writer = batch?.writer ?? this.#markWriter;
    if (writer.bodyBytes === 0) return;
    const bodyAddress = await log.append(writer, batch?.first ?? sequence, beforeSync);
    marks.stored(bodyAddress);
    if (batch !== null) this.#store.entriesStored(batch, bodyAddress);
  }
}
