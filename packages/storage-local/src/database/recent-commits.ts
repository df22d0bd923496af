/**
 * A broker's last commits, for a promoted replica that lacks them. They form one chain, in which
 * each commit expects the head of its predecessor, and the chain may span several terms.
 *
 * A repeat passes the same compare-and-swap as the first attempt and leaves the same head. So it
 * never branches a history, and it fails once another broker has written.
 * See docs/adr/0074-database-storage.md.
 */
import type { TableCommit } from '@godwit/storage/adapter';
import type { DatabaseConnection } from './database-connection.ts';

const KEPT_MS = 10_000;
const KEPT_BYTES_MAX = 32 * 1024 ** 2;
/** The memory that a commit takes beside its records. */
const COMMIT_BYTES = 1024;
/** Upper bounds on the commits that are repeated as one. */
const MERGED_BYTES_MAX = 1024 ** 2;
const MERGED_CHANGES_MAX = 256;

interface Kept {
  readonly commit: TableCommit;
  readonly bytes: number;
  /** When the commit was last sent or confirmed. */
  atMs: number;
  /** The `DatabaseConnection.server` that got the commit last. */
  server: string;
}

export class RecentCommits {
  readonly #kept: Kept[] = [];
  #bytes = 0;
  /** The head of the newest confirmed commit; empty if no commit may be repeated. */
  #confirmed = '';
  /**
   * The head of a later commit that has got no answer. A standby may have read it, and would report
   * its loss. It is repeated only once, because no client needs it and the server may never take it.
   */
  #unanswered = '';

  /**
   * Makes one attempt at a commit, and first repeats the commits that a failover has lost.
   * @returns false if the database has another history. Rejects with `DatabaseError`.
   */
  async commit(database: DatabaseConnection, commit: TableCommit): Promise<boolean> {
    const kept = this.#add(database, commit);
    this.#unanswered = commit.head;
    const send = (): Promise<boolean> => database.call(table => table.commit(commit));
    while (!(await send()))
      if (![commit.expected, commit.head].includes(await this.repeat(database))) return false;
    this.#confirmed = commit.head;
    this.#unanswered = '';
    noteSent(database, kept);
    this.expire(database);
    return true;
  }

  /**
   * Repeats the commits that follow the database's head, if a failover has lost them.
   * @returns the text of the database's head afterwards. Rejects with `DatabaseError`.
   */
  async repeat(database: DatabaseConnection): Promise<string> {
    for (;;) {
      const head = await database.call(table => table.note('head'));
      const missing = this.#after(head);
      const hasUnanswered = missing.at(-1)?.commit.head === this.#unanswered;
      if (hasUnanswered || missing.length === 0) this.#unanswered = '';
      if (missing.length === 0) return head;
      // A server that goes back in time while it runs has been restored on purpose.
      if (await database.isStill(missing[0].server)) {
        this.#confirmed = '';
        this.#unanswered = '';
        return head;
      }
      const merged = {
        ...missing.at(-1)!.commit,
        expected: head,
        added: missing.flatMap(({ commit }) => commit.added),
        removed: missing.flatMap(({ commit }) => commit.removed),
      };
      if (!(await database.call(table => table.commit(merged)))) continue;
      for (const kept of missing) noteSent(database, kept);
      database.repeatedCommits += missing.length - Number(hasUnanswered);
    }
  }

  /** Drops the oldest commits. Call it only while the database has them, so that they outlast an outage. */
  expire({ clock }: DatabaseConnection): void {
    const oldestMs = clock.monotonicMs() - KEPT_MS;
    while (this.#bytes > KEPT_BYTES_MAX || this.#kept[0]?.atMs < oldestMs)
      this.#bytes -= this.#kept.shift()!.bytes;
  }

  /** An unconfirmed commit is kept too, because the next term may find that it has arrived. */
  #add(database: DatabaseConnection, commit: TableCommit): Kept {
    const end = this.#kept.findLastIndex(kept => kept.commit.head === commit.expected) + 1;
    for (const { bytes } of this.#kept.splice(end)) this.#bytes -= bytes;
    const bytes = commit.added.reduce((sum, record) => sum + record.bytes.length, COMMIT_BYTES);
    const kept = { commit, bytes, atMs: database.clock.monotonicMs(), server: database.server };
    this.#kept.push(kept);
    this.#bytes += bytes;
    return kept;
  }

  /** The commits after `head`, as many as fit into one. An empty database gets none. */
  #after(head: string): Kept[] {
    const first = this.#kept.findLastIndex(({ commit }) => commit.expected === head);
    const last = this.#unanswered || this.#confirmed;
    const end = this.#kept.findLastIndex(({ commit }) => commit.head === last) + 1;
    if (first < 0 || head === '') return [];
    let [bytes, changes] = [0, 0];
    return this.#kept.slice(first, end).filter((kept, at) => {
      bytes += kept.bytes;
      changes += kept.commit.added.length + kept.commit.removed.length;
      return at === 0 || (bytes <= MERGED_BYTES_MAX && changes <= MERGED_CHANGES_MAX);
    });
  }
}

function noteSent({ clock, server }: DatabaseConnection, kept: Kept): void {
  kept.atMs = clock.monotonicMs();
  kept.server = server;
}
