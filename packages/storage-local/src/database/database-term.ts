/**
 * The time in which one broker is the active one on a database. While the database does not take
 * writes, the term waits. It ends when a standby may have taken over meanwhile, because a balancer
 * sends clients to the standby only after this broker has closed its ports.
 */
import { sleep } from '@godwit/runtime';
import { EngineError } from '@godwit/storage';
import type { DiskCopy } from '../replicated/disk-copy.ts';
import type { HomeLease } from '../replicated/home-lease.ts';
import type { ReplicatedDisk } from '../replicated/replicated-disk.ts';
import type { CacheFolder } from './cache-folder.ts';
import type { DatabaseConnection } from './database-connection.ts';
import type { DatabaseLogs } from './database-logs.ts';

/** A standby takes over when the active broker has written nothing for this long. */
export const TAKEOVER_MS = 5_000;
const TICK_MS = 500;
/** A standby counts as gone when this many reads have found its note unchanged. */
const STANDBY_READS_MAX = 10;
const RELEASE_MS_MAX = 2_000;

/** The files in the cache, and the identity of their data. Files that are built anew have a new `copy`. */
export interface FollowedData {
  readonly copy: DiskCopy;
  readonly dataId: string;
}

export interface TermParts {
  readonly database: DatabaseConnection;
  readonly cache: CacheFolder;
  readonly logs: DatabaseLogs;
  readonly lease: HomeLease;
  readonly copy: DiskCopy;
  readonly disk: ReplicatedDisk;
  /** How long the term waits for its database while it knows of no standby. */
  readonly aloneMsMax: number;
  /** The broker is one of a pair, so a standby that does not appear counts as gone. */
  readonly expectsStandby: boolean;
  /** Called when a standby has appeared or is gone. */
  readonly onStandby?: ((isThere: boolean) => void) | undefined;
}

export class DatabaseTerm implements FollowedData {
  readonly copy: DiskCopy;
  readonly disk: ReplicatedDisk;
  /** Resolves with the reason when the broker must stop serving. */
  readonly ended: Promise<Error>;
  readonly #parts: TermParts;
  readonly #cacheLost = Promise.withResolvers<Error>();
  readonly #closing = new AbortController();
  readonly #tending: Promise<void>;
  /** The time in the standby's note at the last read. */
  #standbyNoteMs = Number.POSITIVE_INFINITY;
  #unchangedReads = 0;
  #hasStandby = false;
  #isReading = false;

  constructor(parts: TermParts) {
    this.#parts = parts;
    this.copy = parts.copy;
    this.disk = parts.disk;
    this.ended = Promise.race([parts.lease.ended, this.#cacheLost.promise]);
    this.#tending = this.#tend();
  }

  /** Identifies the data across takeovers. Restored data gets a new id, and so does data after a loss. */
  get dataId(): string {
    return this.#parts.lease.record.dataId;
  }

  /** Whether the database, or a lost cache, has ended the term. */
  get isOver(): boolean {
    return this.#parts.lease.error !== null || !this.#parts.cache.hasCopy;
  }

  /** Lets a standby take over at once. Call it after the engine has stopped. */
  async close(): Promise<void> {
    const { lease, logs, cache, database } = this.#parts;
    this.#closing.abort();
    const giveUp = (): void => lease.end(new EngineError('io', 'the database does not answer'));
    const timer = database.clock.after(RELEASE_MS_MAX, giveUp);
    // If this fails, a standby takes over when it notices the silence.
    await Promise.allSettled([lease.update({ cut: this.disk.cut }), lease.release()]);
    timer.cancel();
    await this.#tending;
    await cache.remember({ head: logs.head, isOwn: true });
  }

  /** Counts ticks rather than time, so that a pause of this process does not look like an outage. */
  async #tend(): Promise<void> {
    const { lease, logs, cache, database, aloneMsMax } = this.#parts;
    const { signal } = this.#closing;
    let silentMs = 0;
    while (!signal.aborted && lease.error === null) {
      const { head } = logs;
      await cache.remember({ head, isOwn: true });
      if (!cache.hasCopy) this.#cacheLost.resolve(new Error('the cache folder was deleted'));
      void this.#lookForStandby();
      // A backup ends at the cut. A failure ends the lease.
      const { cut } = this.disk;
      if (JSON.stringify(cut) !== JSON.stringify(lease.record.cut))
        lease.update({ cut }).catch(() => {});
      await sleep(database.clock, TICK_MS, signal);
      silentMs = logs.head === head ? silentMs + TICK_MS : 0;
      if (silentMs >= (this.#hasStandby ? TAKEOVER_MS : aloneMsMax))
        lease.end(
          new EngineError('io', `the database has taken no write for ${silentMs / 1000} s`),
        );
    }
  }

  async #lookForStandby(): Promise<void> {
    if (this.#isReading) return;
    this.#isReading = true;
    const note = await this.#parts.database.call(table => table.note('standby')).catch(() => null);
    this.#isReading = false;
    if (note === null) return;
    // A flush or a restored dump also changes the note, but never to a later time.
    const isNew = Number(note) > this.#standbyNoteMs;
    this.#unchangedReads = isNew ? 0 : this.#unchangedReads + 1;
    this.#standbyNoteMs = Number(note);
    const hasAppeared = isNew && !this.#hasStandby;
    const isGone =
      this.#unchangedReads === STANDBY_READS_MAX &&
      (this.#hasStandby || this.#parts.expectsStandby);
    if (!hasAppeared && !isGone) return;
    this.#hasStandby = hasAppeared;
    this.#parts.onStandby?.(hasAppeared);
  }
}
