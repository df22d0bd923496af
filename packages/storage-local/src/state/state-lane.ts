/**
 * Writes puts and removals to the state log in call order. When the disk is full, puts are refused;
 * removals use the reserve, and wait when that is used up.
 */

import { EngineError } from '@godwit/storage';
import type { Journal, Lane } from '../journal.ts';
import type { LocalStats } from '../local-stats.ts';
import { RECORD_HEADER_BYTES } from '../log/log-format.ts';
import { STATE_SEQUENCE } from '../log/unlisted-files.ts';
import type { HeldValues } from './held-values.ts';
import { StateBatch } from './state-batch.ts';
import type { StateStore } from './state-store.ts';

/** Sync intervals that a delayed change waits. A power cut can only undo a copy of what the accept log has. */
const DELAY_INTERVALS = 12;

export interface StateLaneOptions {
  readonly journal: Journal;
  readonly stats: LocalStats;
  readonly store: StateStore;
  /** Called when `refusing` may have changed. */
  readonly onRoom: () => void;
}

export class StateLane implements Lane {
  readonly #journal: Journal;
  readonly #stats: LocalStats;
  readonly #store: StateStore;
  readonly #onRoom: () => void;
  readonly #delayIntervals: number;
  #batches: StateBatch[] = [];
  #last: StateBatch | null = null;
  #batch: StateBatch | null = null;
  /** A finished batch, kept to reuse its memory. */
  #spare: StateBatch | null = null;
  /** True while the disk has no space even for removals. */
  #reserveFull = false;
  #refusing = false;
  #closing = false;
  /** Nobody waits for any of the queued changes, and their delay has not ended. */
  #isDelayed = false;

  constructor({ journal, stats, store, onRoom }: StateLaneOptions) {
    this.#journal = journal;
    this.#stats = stats;
    this.#store = store;
    this.#onRoom = onRoom;
    this.#delayIntervals = journal.autosaveMs > 0 ? 1 : DELAY_INTERVALS;
    journal.add(this);
  }

  /** Whether the last put found the disk full, or the log is read-only. */
  get refusing(): boolean {
    return this.#refusing || this.#store.log.isReadOnly;
  }

  get empty(): boolean {
    return this.#batches.length === 0;
  }

  /** Sets a key's value, or removes it with null; resolves when that is durable. */
  put(
    held: HeldValues,
    key: string,
    bytes: Uint8Array | null,
    canWait: boolean,
    canJoin: boolean,
  ): Promise<void> {
    if (this.#journal.error !== null) return Promise.reject(this.#journal.error);
    if (this.#closing) return Promise.reject(new EngineError('closed', 'the engine is stopping'));
    if (bytes !== null && this.#reserveFull) return Promise.reject(this.#refusal());
    if (bytes !== null && !held.reserve(key, bytes.length)) {
      this.#stats.fullRefusals += 1;
      return Promise.reject(held.quota.refusal());
    }
    let batch = this.#last;
    if (this.#journal.autosaveMs > 0 && this.#isDelayed && batch?.isFullFor(held)) batch.shrink();
    const mayDelay = this.empty || (this.#isDelayed && !batch?.isFullFor(held));
    if (batch === null || batch.isFullFor(held)) batch = this.#newBatch();
    if (canJoin && mayDelay && this.#journal.flushSoon()) this.#isDelayed = true;
    // A change that somebody waits for may refer to a delayed entry of the accept log.
    else if (!canWait) this.#journal.flush();
    else if (mayDelay && this.#journal.delay(this, this.#delayIntervals)) this.#isDelayed = true;
    else {
      this.#isDelayed = false;
      this.#journal.kickPaced();
    }
    return bytes === null ? batch.remove(held, key) : batch.put(held, key, bytes);
  }

  /** Rejects all further puts and removals. */
  close(): void {
    this.#closing = true;
    this.hurry();
  }

  hurry(): void {
    this.#isDelayed = false;
    if (!this.empty) this.#journal.kick();
  }

  /** Resumes writing when a full disk has space again. */
  roomIsBack(): void {
    this.#refusing = false;
    this.#reserveFull = false;
    this.#isDelayed = false;
    this.#journal.kick();
    this.#onRoom();
  }

  get waiting(): boolean {
    const { set, mover } = this.#store;
    if (set.oldestIsDead) return true;
    return !this.#reserveFull && ((!this.empty && !this.#isDelayed) || mover.waiting);
  }

  take(): void {
    if (this.#reserveFull) return;
    this.#batch = this.#isDelayed ? null : (this.#batches.shift() ?? null);
    if (this.#batch === this.#last) this.#last = null;
    this.#batch?.dropIfWithoutEffect();
    if (this.#journal.autosaveMs > 0) this.#batch?.dropReplaced();
    this.#store.mover.take();
  }

  commit(): Promise<void> | null {
    return this.#batch === null && !this.#store.mover.taken ? null : this.#commit();
  }

  async #commit(): Promise<void> {
    const { log } = this.#store;
    const needed = this.#bytes;
    const adding = this.#batch?.adds ?? true;
    if (needed > 0 && !(await log.reserve(needed, adding, STATE_SEQUENCE)))
      await this.#handleFullDisk();
    if (this.#journal.error !== null) return;
    await this.#append();
    await log.sync();
  }

  finish(): void {
    const { log, mover, cleaner } = this.#store;
    const batch = this.#batch;
    this.#batch = null;
    if (batch !== null) {
      batch.finish(null);
      batch.clear();
      this.#spare = batch;
    }
    mover.finish(null);
    log.retire();
    if (log.lacksRoom) {
      cleaner.considerWithin(log.reserveBytes);
      return;
    }
    if (this.#reserveFull || this.#refusing) this.roomIsBack();
    cleaner.consider();
  }

  fail(error: EngineError): void {
    this.#batch?.finish(error);
    this.#batch = null;
    for (const batch of this.#batches) batch.finish(error);
    this.#batches = [];
    this.#last = null;
    this.#store.mover.finish(error);
  }

  #newBatch(): StateBatch {
    const batch = this.#spare ?? new StateBatch();
    this.#spare = null;
    this.#batches.push(batch);
    this.#last = batch;
    return batch;
  }

  /** Bytes needed by the current batch. */
  get #bytes(): number {
    const moved = this.#store.mover.writer.bodyBytes;
    const own = this.#batch?.writer.bodyBytes ?? 0;
    return moved === 0 ? own : moved + RECORD_HEADER_BYTES + own;
  }

  /** Handles a full disk: refuses the puts and writes only the removals. */
  async #handleFullDisk(): Promise<void> {
    const { log, mover } = this.#store;
    const batch = this.#batch;
    const full = new EngineError('full', 'the medium has no room left');
    if (mover.taken) mover.finish(full);
    if (batch === null) return;
    if (batch.adds) batch.refuse(this.#refusal());
    const needed = batch.writer.bodyBytes;
    if (needed === 0 || (await log.reserve(needed, false, STATE_SEQUENCE))) return;
    this.#batch = null;
    this.#batches.unshift(batch);
    this.#reserveFull = true;
    for (const waiting of this.#batches) if (waiting.adds) waiting.refuse(this.#refusal());
    this.#last = null;
  }

  /** Counts and reports a put that the disk has no room for. */
  #refusal(): EngineError {
    this.#stats.fullRefusals += 1;
    this.#refusing = true;
    this.#onRoom();
    return new EngineError('full', 'the medium has no room left');
  }

  async #append(): Promise<void> {
    const { log, mover } = this.#store;
    if (mover.writer.bodyBytes > 0) mover.stored(await log.append(mover.writer, STATE_SEQUENCE));
    const batch = this.#batch;
    if (batch === null || batch.writer.bodyBytes === 0) return;
    batch.stored(await log.append(batch.writer, STATE_SEQUENCE, true));
  }
}
