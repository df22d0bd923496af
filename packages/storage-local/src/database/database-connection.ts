/**
 * A broker's connection to its database. It runs one call at a time, connects again after any
 * failure, and uses no server whose settings can lose a confirmed write.
 */
import { randomUUID } from 'node:crypto';
import { type Clock, Serializer, timeoutAfter } from '@godwit/runtime';
import { EngineError } from '@godwit/storage';
import type { RecordTable } from '@godwit/storage/adapter';

/** A silent connection is replaced before a standby takes over. Each timeout doubles the next one. */
const TIMEOUT_MS_MIN = 2_500;
const TIMEOUT_MS_MAX = 40_000;
const HANDSHAKE_MS = 5_000;
/** The settings of a server can change while a connection lasts, and so does its free room. */
const INSPECT_MS = 1_000;
/** A server that makes room by itself may run out of it, so it is also inspected after this many bytes. */
const INSPECT_BYTES = 4 * 1024 ** 2;

/** The database has not answered a call, or has refused it. */
export class DatabaseError extends EngineError {
  /** Waiting does not help, as with a wrong password. */
  readonly needsOperator: boolean;

  constructor(message: string, needsOperator: boolean, options?: ErrorOptions) {
    super('io', message, options);
    this.needsOperator = needsOperator;
  }
}

export interface DatabaseOptions {
  readonly clock: Clock;
  /** The server need not be durable. */
  readonly acceptsLoss: boolean;
  readonly connect: (timeoutMs: number) => Promise<RecordTable>;
}

export class DatabaseConnection {
  /** The server's free room as last inspected, less what was written since. */
  roomBytes: number = Number.POSITIVE_INFINITY;
  /** The server's settings that can lose a confirmed write. */
  risks: readonly string[] = [];
  /** The number of commits that were sent again because a failover had lost them. */
  repeatedCommits = 0;
  readonly clock: Clock;
  readonly acceptsLoss: boolean;
  readonly #connect: DatabaseOptions['connect'];
  readonly #calls = new Serializer();
  #table: RecordTable | null = null;
  #connectionId = '';
  #serverId: string | undefined;
  #inspectAtMs = 0;
  #uninspectedBytes = 0;
  #timeoutMs = TIMEOUT_MS_MIN;
  #isClosed = false;
  /** Rejects the step that is under way. */
  #interrupt: (error: Error) => void = () => {};

  constructor({ clock, acceptsLoss, connect }: DatabaseOptions) {
    this.clock = clock;
    this.acceptsLoss = acceptsLoss;
    this.#connect = connect;
  }

  /** Identifies the connection, and the server process behind it as last inspected. */
  get server(): string {
    return `${this.#connectionId} ${this.#serverId}`;
  }

  /** Whether it is certain that {@link server} still has this value. Rejects with {@link DatabaseError}. */
  isStill(server: string): Promise<boolean> {
    this.#inspectAtMs = Number.NEGATIVE_INFINITY;
    return this.call(async () => this.#serverId !== undefined && this.server === server);
  }

  /** Counts the bytes of a commit against the server's free room. */
  noteWritten(bytes: number): void {
    this.roomBytes -= bytes;
    this.#uninspectedBytes += bytes;
    if (this.#uninspectedBytes >= INSPECT_BYTES) this.#inspectAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Makes one attempt. Rejects with {@link DatabaseError}. */
  call<T>(run: (table: RecordTable) => Promise<T>): Promise<T> {
    return this.#calls.run(async () => {
      try {
        const table = this.#table ?? (await this.#open());
        if (this.clock.monotonicMs() >= this.#inspectAtMs) await this.#inspect(table);
        return await this.#inTime(run(table));
      } catch (cause) {
        this.#disconnect();
        if (cause instanceof DatabaseError) throw cause;
        const { message, kind } = cause as Error & { kind?: string };
        throw new DatabaseError(message, kind === 'failed', { cause });
      }
    });
  }

  /** Also ends the call that is under way. */
  close(): void {
    this.#isClosed = true;
    this.#interrupt(new Error('the connection is closed'));
    this.#disconnect();
  }

  async #open(): Promise<RecordTable> {
    if (this.#isClosed) throw new Error('the connection is closed');
    this.#table = await new Promise<RecordTable>((resolve, reject) => {
      this.#interrupt = reject;
      this.#connect(HANDSHAKE_MS).then(
        table => (this.#isClosed ? table.close() : resolve(table)),
        reject,
      );
    });
    this.#connectionId = randomUUID();
    this.#inspectAtMs = Number.NEGATIVE_INFINITY;
    return this.#table;
  }

  #disconnect(): void {
    this.#table?.close();
    this.#table = null;
  }

  async #inspect(table: RecordTable): Promise<void> {
    const { risks, roomBytes, serverId } = await this.#inTime(table.inspect());
    this.risks = risks;
    this.#serverId = serverId;
    this.roomBytes = roomBytes;
    this.#uninspectedBytes = 0;
    this.#inspectAtMs = this.clock.monotonicMs() + INSPECT_MS;
    if (risks.length === 0 || this.acceptsLoss) return;
    throw new DatabaseError(
      `it could lose acknowledged messages: ${risks.join(', ')}; ` +
        'change that at the server, or accept the risk with the option acceptDataLoss=true in the URL',
      true,
    );
  }

  #inTime<T>(work: Promise<T>): Promise<T> {
    const timeoutMs = this.#timeoutMs;
    return new Promise((resolve, reject) => {
      const timer = timeoutAfter(this.clock, timeoutMs, () => {
        this.#timeoutMs = Math.min(2 * timeoutMs, TIMEOUT_MS_MAX);
        reject(new Error(`no answer within ${timeoutMs} ms`));
      });
      // The timeout shrinks slowly, so that quick calls between two slow ones do not undo it.
      this.#timeoutMs = Math.max(TIMEOUT_MS_MIN, Math.floor(0.98 * timeoutMs));
      work.finally(() => timer.cancel()).then(resolve, reject);
    });
  }
}
