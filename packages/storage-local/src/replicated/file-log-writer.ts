/**
 * Appends the operations on the files of one prefix to their log, one record at a time, and trims
 * the records of removed files. Any failed append ends the lease.
 */
import { type Clock, sleep } from '@godwit/runtime';
import { EngineError } from '@godwit/storage';
import {
  decodeFileRecord,
  encodeFileRecord,
  HEADER_BYTES,
  type Operation,
  OperationKind,
  operationBytes,
} from './file-record.ts';
import type { HomeLease } from './home-lease.ts';
import { isLocked, type ReplicatedLog, replacedError } from './replicated-log.ts';

const NO_BYTES = new Uint8Array(0);
const FENCE_ATTEMPTS_MAX = 200;
const FENCE_RETRY_MS = 50;

/** The end of a log, as far as a reader knows. */
export interface LogEnd {
  readonly number: number;
  readonly term: number;
  /** For each file, the number of the record that created it. */
  readonly createdAt: ReadonlyMap<string, number>;
}

export class FileLogWriter {
  readonly #log: ReplicatedLog;
  readonly #lease: HomeLease;
  readonly #createdAt: Map<string, number>;
  readonly #pending: Operation[] = [];
  #pendingBytes = 0;
  #number: number;
  #flushing: Promise<void> = Promise.resolve();
  #keepFrom = 1;
  /** `#keepFrom` at the previous call of `trim`. */
  #trimmable = 1;
  #trimmed = 1;

  /**
   * Shuts out the previous writer of `log`. Rejects with `locked` when a later home has written.
   * @param findEnd called again whenever the log turns out to be longer
   */
  static async fence(
    log: ReplicatedLog,
    lease: HomeLease,
    clock: Clock,
    findEnd: () => Promise<LogEnd>,
  ): Promise<FileLogWriter> {
    for (let attempt = 0; attempt < FENCE_ATTEMPTS_MAX; attempt += 1) {
      const end = await findEnd();
      if (end.term > lease.term) throw replacedError();
      const writer = new FileLogWriter(log, lease, end);
      try {
        await writer.#append([]);
        return writer;
      } catch (error) {
        if (!isLocked(error) || lease.error !== null) throw error;
      }
      await sleep(clock, FENCE_RETRY_MS);
    }
    throw new EngineError('io', 'the log servers do not return the last records of a log');
  }

  /** Creates `log` if needed, and takes it over with no files in it. */
  static async begin(log: ReplicatedLog, lease: HomeLease, clock: Clock): Promise<FileLogWriter> {
    await log.create();
    return FileLogWriter.fence(log, lease, clock, async () => {
      const last = await log.last();
      const term = last === null ? 0 : decodeFileRecord(last.bytes).term;
      return { number: last?.number ?? 0, term, createdAt: new Map() };
    });
  }

  private constructor(log: ReplicatedLog, lease: HomeLease, end: LogEnd) {
    this.#log = log;
    this.#lease = lease;
    this.#number = end.number;
    this.#createdAt = new Map(end.createdAt);
  }

  /** Number of the last record that was appended. */
  get number(): number {
    return this.#number;
  }

  /** Bytes of written data that wait for `flush`. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** Queues an operation with a copy of `bytes`. A long write is split to fit into records. */
  add(kind: number, name: string, at = 0, bytes: Uint8Array = NO_BYTES): void {
    const step = this.#log.recordBytesMax - HEADER_BYTES - operationBytes(name, 0);
    for (let start = 0; start === 0 || start < bytes.length; start += step) {
      const part = Buffer.from(bytes.subarray(start, start + step));
      this.#pending.push({ kind, name, at: at + start, bytes: part });
    }
    this.#pendingBytes += bytes.length;
  }

  /** Resolves when all operations queued so far are on a majority of the log servers. */
  flush(): Promise<void> {
    this.#flushing = this.#flushing.then(async () => {
      try {
        while (this.#pending.length > 0) await this.#append(this.#takeRecord());
      } catch (error) {
        this.#lease.end(error);
        throw error;
      }
    });
    return this.#flushing;
  }

  /** Trims what was already unneeded at the previous call, so that copies had time to read it. */
  async trim(): Promise<void> {
    const number = this.#trimmable;
    this.#trimmable = this.#keepFrom;
    if (number <= this.#trimmed) return;
    await this.#log.trim(number);
    this.#trimmed = number;
  }

  #takeRecord(): readonly Operation[] {
    let room = this.#log.recordBytesMax - HEADER_BYTES;
    let count = 0;
    for (const { name, bytes } of this.#pending) {
      room -= operationBytes(name, bytes.length);
      if (room < 0) break;
      this.#pendingBytes -= bytes.length;
      count += 1;
    }
    return this.#pending.splice(0, count);
  }

  async #append(operations: readonly Operation[]): Promise<void> {
    const { error, term } = this.#lease;
    if (error !== null) throw error;
    const number = this.#number + 1;
    for (const { kind, name } of operations) {
      if (kind === OperationKind.create) this.#createdAt.set(name, number);
      else if (kind === OperationKind.remove) this.#createdAt.delete(name);
    }
    // A map keeps the order of insertion, so the oldest file comes first.
    const [keepFrom = number] = this.#createdAt.values();
    await this.#log.append(encodeFileRecord({ term, keepFrom, operations }), this.#number);
    this.#number = number;
    this.#keepFrom = keepFrom;
  }
}
