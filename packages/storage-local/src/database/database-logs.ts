/**
 * The replicated logs of one home, kept in a database.
 *
 * Every commit replaces the installation's head, and only if that is still the head which this
 * writer left. So one comparison shuts out a replaced broker on all logs at once, and keeps a broker
 * from adding to a database that has gone back in time. A commit is repeated until the database
 * answers. After a refusal that `RecentCommits` cannot mend, nothing more is written.
 * See docs/adr/0074-database-storage.md.
 */
import { randomUUID } from 'node:crypto';
import { sleep } from '@godwit/runtime';
import { EngineError } from '@godwit/storage';
import type { RecordRange, RecordTable, TableRecord } from '@godwit/storage/adapter';
import { StaleCopyError } from '../replicated/file-log-reader.ts';
import type { LogRecord, Logs, ReplicatedLog } from '../replicated/replicated-log.ts';
import type { DatabaseConnection, DatabaseError } from './database-connection.ts';
import { type Head, headText, noHead, parseHead } from './head.ts';
import { RecentCommits } from './recent-commits.ts';

const HOME_LOG = 'home';
const RECORD_BYTES_MAX = 128 * 1024;
/** Upper bounds on the records of one call, which keep its memory and its time small. */
const COMMIT_RECORDS_MAX = 8;
const READ_RECORDS_MAX = 128;
/** Upper bounds on a read of small records, which would otherwise cost a round trip for a few kilobytes. */
const SMALL_READ_RECORDS_MAX = 4_096;
const SMALL_READ_BYTES_MAX = 1024 ** 2;
const TRIM_RECORDS_MAX = 1_000;
const RETRY_MS = 200;

interface Change {
  readonly added?: TableRecord;
  readonly removed?: RecordRange | undefined;
  readonly done: PromiseWithResolvers<void>;
}

export interface WriteOptions {
  /** The last commit in the data that the writer restores. No broker then reports it as lost. */
  readonly restored?: Head | undefined;
  /** The writer stays within the database's free room by itself. */
  readonly isReserved?: boolean;
  /** Gets each failure before the call is repeated, and null after a commit. It may throw to give up. */
  readonly onFault?: (error: DatabaseError | null) => void;
}

export class DatabaseLogs implements Logs {
  readonly home: ReplicatedLog = this.#logOf(HOME_LOG);
  /** The last commit that this writer knows to be stored. */
  head: Head = noHead;
  readonly #database: DatabaseConnection;
  readonly #recent: RecentCommits;
  readonly #waiting: Change[] = [];
  /** The number of each log's last record, once this writer has needed it. */
  readonly #ends = new Map<string, number>();
  /** Null while the logs are only read. */
  #writing: (WriteOptions & Pick<Head, 'writer' | 'base'>) | null = null;
  #error: Error | null = null;
  #isCommitting = false;

  constructor(database: DatabaseConnection, recent: RecentCommits = new RecentCommits()) {
    this.#recent = recent;
    this.#database = database;
  }

  of(prefix: string): ReplicatedLog {
    return this.#logOf(`files-${prefix}`);
  }

  async readHead(): Promise<Head> {
    return parseHead(await this.#call(table => table.note('head')));
  }

  /** Allows writes, once. They succeed as long as nobody else has written after `head`. */
  writeAfter(head: Head, options: WriteOptions = {}): void {
    const { restored = noHead } = options;
    const { revision, wallMs } = restored.revision > head.revision ? restored : head;
    this.head = head;
    this.#writing = { ...options, writer: randomUUID(), base: { revision, wallMs } };
  }

  /** Rejects all unfinished and later writes. */
  end(error: Error): void {
    this.#error ??= error;
    for (const { done } of this.#waiting.splice(0)) done.reject(this.#error);
  }

  #logOf(log: string): ReplicatedLog {
    const read: ReplicatedLog['read'] = from => this.#call(table => readBatch(table, log, from));
    return {
      recordBytesMax: RECORD_BYTES_MAX,
      create: async () => {},
      append: (bytes, after) => this.#append(log, bytes, after),
      read,
      last: async () => {
        const [, last] = await this.#call(table => table.ends(log));
        return last === 0 ? null : ((await read(last)).at(-1) ?? null);
      },
      trim: number => this.#trim(log, number),
    };
  }

  async #append(log: string, bytes: Uint8Array, after: number): Promise<void> {
    const last = this.#ends.get(log) ?? (await this.#call(table => table.ends(log)))[1];
    if (after > last) throw new StaleCopyError('the cache has records that the database lacks');
    if (after < last) throw overtakenError();
    const removed =
      log === HOME_LOG && after > 0 ? { log, first: after, end: after + 1 } : undefined;
    await this.#change({ added: { log, number: after + 1, bytes }, removed });
    this.#ends.set(log, after + 1);
  }

  async #trim(log: string, end: number): Promise<void> {
    const [oldest] = await this.#call(table => table.ends(log));
    for (let first = oldest; first < end; first += TRIM_RECORDS_MAX)
      await this.#change({ removed: { log, first, end: Math.min(end, first + TRIM_RECORDS_MAX) } });
  }

  #change(change: Omit<Change, 'done'>): Promise<void> {
    if (this.#error !== null) return Promise.reject(this.#error);
    const done = Promise.withResolvers<void>();
    this.#waiting.push({ ...change, done });
    if (!this.#isCommitting) void this.#commitAll();
    return done.promise;
  }

  /** Changes that wait together share a commit, and so one sync of the server. */
  async #commitAll(): Promise<void> {
    this.#isCommitting = true;
    try {
      while (this.#waiting.length > 0) {
        const changes = this.#waiting.slice(0, COMMIT_RECORDS_MAX);
        await this.#commit(changes);
        for (const { done } of this.#waiting.splice(0, changes.length)) done.resolve();
      }
    } catch (error) {
      this.end(error as Error);
    }
    this.#isCommitting = false;
  }

  async #commit(changes: readonly Change[]): Promise<void> {
    const { writer, base, isReserved = false, onFault } = this.#writing!;
    const wallMs = this.#database.clock.wallMs();
    const revision = Math.max(this.head.revision, base.revision) + 1;
    const head = { writer, revision, wallMs, base };
    const commit = {
      expected: headText(this.head),
      head: headText(head),
      added: changes.flatMap(({ added }) => added ?? []),
      removed: changes.flatMap(({ removed }) => removed ?? []),
      isReserved,
    };
    if (!(await this.#retry(() => this.#recent.commit(this.#database, commit))))
      throw overtakenError();
    this.head = head;
    for (const { bytes } of commit.added) this.#database.noteWritten(bytes.length);
    onFault?.(null);
  }

  #call<T>(run: (table: RecordTable) => Promise<T>): Promise<T> {
    return this.#retry(() => this.#database.call(run));
  }

  /** A writer repeats a failed attempt. A reader gets the error. */
  async #retry<T>(attempt: () => Promise<T>): Promise<T> {
    for (;;) {
      if (this.#error !== null) throw this.#error;
      try {
        return await attempt();
      } catch (error) {
        if (this.#writing === null || this.#error !== null) throw this.#error ?? error;
        this.#writing.onFault?.(error as DatabaseError);
      }
      await sleep(this.#database.clock, RETRY_MS);
    }
  }
}

/** A full batch of small records is extended by those that fit into one more read. */
async function readBatch(table: RecordTable, log: string, from: number): Promise<LogRecord[]> {
  const records = await table.read(log, from, READ_RECORDS_MAX);
  const bytes = records.reduce((sum, record) => sum + record.bytes.length, 0);
  if (records.length < READ_RECORDS_MAX || 4 * bytes > SMALL_READ_BYTES_MAX) return records;
  const next = records.at(-1)!.number + 1;
  const count = await table.countFitting(log, next, SMALL_READ_RECORDS_MAX, SMALL_READ_BYTES_MAX);
  return count === 0 ? records : records.concat(await table.read(log, next, count));
}

function overtakenError(): EngineError {
  return new EngineError(
    'locked',
    'another broker has taken over, or the database has lost writes',
  );
}
