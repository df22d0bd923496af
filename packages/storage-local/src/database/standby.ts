/**
 * A broker that is not the active one on its database. It keeps its cache up to date, and takes over
 * when the active broker has stopped or is silent. It never takes over from a broker that writes.
 *
 * The cache only ever holds the records of one writer's history: it is built anew when another
 * broker has taken over, and when the database has gone back in time.
 * See docs/adr/0074-database-storage.md.
 */
import { randomUUID } from 'node:crypto';
import { sleep } from '@godwit/runtime';
import { EngineError } from '@godwit/storage';
import { NEWEST_FORMAT } from '../data-directory.ts';
import { DiskCopy } from '../replicated/disk-copy.ts';
import { StaleCopyError } from '../replicated/file-log-reader.ts';
import { HomeLease } from '../replicated/home-lease.ts';
import { emptyHome, readHome, type SeenHome } from '../replicated/home-record.ts';
import { isLocked } from '../replicated/replicated-log.ts';
import type { KnownHead } from './cache-folder.ts';
import { type DatabaseConnection, DatabaseError } from './database-connection.ts';
import { DatabaseLogs } from './database-logs.ts';
import { DatabaseTerm, type FollowedData, TAKEOVER_MS, type TermParts } from './database-term.ts';
import { type Head, headText, isEarlier, lossBetween, parseHead } from './head.ts';
import { RecentCommits } from './recent-commits.ts';

const POLL_MS = 200;
/** A slow answer counts for at most this much silence, since the active broker has waited too. */
const POLL_SILENCE_MS_MAX = 1_000;
/** The silence before a takeover after a failover. The active broker may need this long to reconnect. */
const FAILOVER_MS = 8_000;
const NOTE_MS = 1_000;
/** `ReplicatedDisk` reserves six times the size of a file. A database needs at most twice the size. */
const ROOM_FACTOR = 3;

export interface StandbyOptions
  extends Pick<TermParts, 'database' | 'cache' | 'aloneMsMax' | 'onStandby'> {
  /** The commits of this process's earlier terms, if another `Standby` has begun those. */
  readonly recent?: RecentCommits;
  /** Gets each failure that is waited out, and null when the database works. It may throw to give up. */
  readonly onFault: (error: Error | null) => void;
  /** @param folder has this broker's files from before the loss, if it was the active one */
  readonly onLoss: (description: string, folder: string | null) => void;
  /** Called at each look while the cache is up to date and another broker is active. */
  readonly onStandingBy?: (data: FollowedData) => Promise<void> | void;
  /** Called before the files of the cache are deleted or moved, which must then be out of use. */
  readonly onCacheOutdated?: () => Promise<void>;
  /** Called before a new installation is begun in the database. It may throw to prevent that. */
  readonly onEmpty?: () => Promise<void>;
}

/** The cache, and the state of the database that it has reached. */
interface Following {
  readonly logs: DatabaseLogs;
  readonly copy: DiskCopy;
  head: Head;
  home: SeenHome;
}

export class Standby {
  readonly #options: StandbyOptions;
  readonly #recent: RecentCommits;
  #known: KnownHead | null = null;
  #following: Following | null = null;
  /** The logs of the latest term, whose head is the newest that this broker knows. */
  #written: DatabaseLogs | null = null;
  /** The head at the last look; null after a failure. */
  #lastHead: string | null = null;
  #silentMs = 0;
  /** The database has failed or gone back, and the active broker has not been seen writing since. */
  #isAfterFailover = false;
  #lookedAtMs = 0;
  #noteAtMs = 0;
  /** This process has seen the installation's data in the database. */
  #hasSeenData = false;
  /** The database has lost commits, and no broker has begun a term since this one noticed. */
  #hasLoss = false;
  /** This process has seen another broker at work, which has not handed over to it since. */
  #hasPartner = false;

  constructor(options: StandbyOptions) {
    this.#options = options;
    this.#recent = options.recent ?? new RecentCommits();
  }

  /** Resolves when this broker is the active one. Call it again after the term is closed. */
  async takeOver(signal: AbortSignal): Promise<DatabaseTerm> {
    const { database, cache, onFault } = this.#options;
    this.#known ??= await cache.open();
    for (; ; await sleep(database.clock, POLL_MS, signal)) {
      signal.throwIfAborted();
      try {
        const term = await this.#look(signal);
        if (term !== null) return term;
        onFault(null);
      } catch (error) {
        signal.throwIfAborted();
        if ((error as EngineError).code === 'version') throw error;
        this.#lastHead = null;
        if (error instanceof DatabaseError) this.#isAfterFailover = true;
        else this.#following = null;
        if (!isLocked(error) && !(error instanceof StaleCopyError)) onFault(error as Error);
      }
    }
  }

  async #look(signal: AbortSignal): Promise<DatabaseTerm | null> {
    const { database, onStandingBy, onEmpty } = this.#options;
    const head = parseHead(await this.#recent.repeat(database));
    const known = this.#written ? { head: this.#written.head, isOwn: true } : this.#known!;
    const mayReturn = this.#mayReturn(known, head);
    const isSilent = this.#countSilence(head, mayReturn);
    if (mayReturn && !isSilent) return null;
    if (head.revision > 0) this.#hasSeenData = true;
    // A dump that is being restored looks like an empty database, and must not meet a new installation.
    else if (this.#hasSeenData) throw this.#emptiedError();
    // The cache of an earlier run shows a loss, and is newer than any other local data.
    else if (this.#known!.head.revision === 0) await onEmpty?.();
    const wasOwn = await this.#compare(known, head);
    this.#recent.expire(database);
    const following = await this.#follow(head, signal);
    const isReleased = following.home.record.phase === 'released';
    if (isReleased && !wasOwn) this.#hasPartner = false;
    // The cache may have records from after `head`, whose loss must be noticed too.
    const latest = await following.logs.readHead();
    if (latest.writer === head.writer && latest.revision > head.revision) {
      this.#known = { head: latest, isOwn: wasOwn };
      await this.#options.cache.remember(this.#known);
    }
    // The release may be newer than `head`. That claim would be refused, and the cache built anew.
    if (wasOwn || isReleased || isSilent)
      return latest.revision === head.revision ? this.#claim(following, signal) : null;
    const { superblock, dataId } = following.home.record;
    // A new installation has no files until its first broker has written the superblock.
    if (superblock !== '') await onStandingBy?.({ copy: following.copy, dataId });
    await this.#announce();
    return null;
  }

  /** Whether the database lacks commits that another broker may still repeat. */
  #mayReturn({ head: known, isOwn }: KnownHead, head: Head): boolean {
    if (head.revision === 0 || (isOwn && head.writer === known.writer)) return false;
    return (this.#hasSeenData || this.#isAfterFailover) && isEarlier(head, known);
  }

  /** @returns whether the head has stood still for long enough to take over */
  #countSilence(head: Head, isBehind: boolean): boolean {
    const nowMs = this.#options.database.clock.monotonicMs();
    const pauseMs = Math.min(nowMs - this.#lookedAtMs, POLL_SILENCE_MS_MAX);
    const isSame = headText(head) === this.#lastHead;
    const hasMoved = !isSame && this.#lastHead !== null;
    if (isBehind || hasMoved) this.#isAfterFailover = isBehind;
    this.#hasPartner ||= hasMoved;
    this.#lookedAtMs = nowMs;
    this.#lastHead = headText(head);
    this.#silentMs = isSame ? this.#silentMs + pauseMs : 0;
    return this.#silentMs >= (this.#isAfterFailover ? FAILOVER_MS : TAKEOVER_MS);
  }

  #emptiedError(): DatabaseError {
    const { cache } = this.#options;
    const source =
      this.#written && cache.hasCopy ? `a backup or the cache ${cache.copy}` : 'a backup';
    const advice = `restore ${source}, or restart the broker to begin without data`;
    return new DatabaseError(`it has lost all data; ${advice}`, true);
  }

  /** Reports a loss. Resolves with whether the last writer was this broker, or its ended predecessor. */
  async #compare(known: KnownHead, head: Head): Promise<boolean> {
    const { cache, database, onLoss } = this.#options;
    const loss = lossBetween(known.head, head);
    if (loss !== null) {
      this.#following = null;
      await this.#options.onCacheOutdated?.();
      onLoss(loss, known.isOwn ? await cache.keepCopy(database.clock.wallMs()) : null);
    }
    if (loss !== null || head.writer !== known.head.writer) this.#hasLoss = loss !== null;
    this.#written = null;
    this.#known = { head, isOwn: known.isOwn && head.writer === known.head.writer };
    if (head.revision !== known.head.revision) await cache.remember(this.#known);
    return this.#known.isOwn;
  }

  /** Brings the cache up to `head`. */
  async #follow(head: Head, signal: AbortSignal): Promise<Following> {
    const { database, cache } = this.#options;
    const { clock } = database;
    const before = this.#following?.head.writer === head.writer ? this.#following : null;
    const isUsable = before !== null && cache.hasCopy;
    if (isUsable && before.head.revision === head.revision) return before;
    if (!isUsable) await this.#options.onCacheOutdated?.();
    const logs = isUsable ? before.logs : new DatabaseLogs(database, this.#recent);
    const home = await homeAt(logs, head, database);
    if (home.record.phase === 'adopting')
      throw new DatabaseError('a restore or import into it has not finished', false);
    const copy = isUsable ? before.copy : new DiskCopy(await cache.newCopy(), logs, clock);
    // After a failed read the copy goes on where it stopped.
    const following = { logs, copy, home, head: { ...head, revision: -1 } };
    this.#following = following;
    await copy.catchUp(home.record, signal);
    following.head = head;
    return following;
  }

  /** Tells the active broker that a standby exists. The note is the time, so it keeps growing. */
  async #announce(): Promise<void> {
    const { database } = this.#options;
    if (database.clock.monotonicMs() < this.#noteAtMs) return;
    this.#noteAtMs = database.clock.monotonicMs() + NOTE_MS;
    await database.call(table => table.setNote('standby', `${database.clock.wallMs()}`));
  }

  async #claim({ logs, copy, head, home }: Following, signal: AbortSignal): Promise<DatabaseTerm> {
    const { database, onFault } = this.#options;
    const abort = (): void => logs.end(new EngineError('closed', 'the broker is stopping'));
    signal.throwIfAborted();
    signal.addEventListener('abort', abort);
    this.#following = null;
    this.#lastHead = null;
    logs.writeAfter(head, { isReserved: true, onFault });
    try {
      const changes = { dataFormatMax: NEWEST_FORMAT };
      const lease = await HomeLease.claim(logs.home, database.clock, home, changes);
      void lease.ended.then(error => logs.end(error));
      const disk = await copy.takeOver(lease, () => ROOM_FACTOR * Math.max(0, database.roomBytes));
      // With a new id, flows pause as after a restore, because their remotes are ahead of them.
      await lease.update({ phase: 'serving', ...(this.#hasLoss && { dataId: randomUUID() }) });
      this.#hasLoss = false;
      this.#hasSeenData = true;
      const onStandby = (isThere: boolean): void => {
        this.#hasPartner = true;
        this.#options.onStandby?.(isThere);
      };
      const pair = { expectsStandby: this.#hasPartner, onStandby };
      return new DatabaseTerm({ ...this.#options, ...pair, logs, lease, copy, disk });
    } finally {
      if (logs.head !== head) this.#written = logs;
      signal.removeEventListener('abort', abort);
    }
  }
}

/** Reads the home record of a database whose head was `head` a moment ago. */
export async function homeAt(
  logs: DatabaseLogs,
  head: Head,
  { clock }: DatabaseConnection,
): Promise<SeenHome> {
  const home = await readHome(logs.home, clock);
  if ((home === null) === (head.revision === 0)) return home ?? emptyHome(randomUUID());
  if ((await logs.readHead()).writer !== head.writer)
    throw new StaleCopyError('the data has changed');
  throw new DatabaseError('it has only a part of the data; is a dump being restored?', false);
}
