/** Rebuilds the files of one prefix from their log, and keeps them up to date. */
import { EngineError } from '@godwit/storage';
import type { Disk } from '../disk/disk.ts';
import type { LogEnd } from './file-log-writer.ts';
import { decodeFileRecord, type Operation, OperationKind } from './file-record.ts';
import { ASKS_MAX, type LogRecord, lastRecord, type ReplicatedLog } from './replicated-log.ts';
import { withFile } from './whole-files.ts';

/** The copy cannot be continued; a new one has to be built in an empty folder. */
export class StaleCopyError extends Error {
  override readonly name: string = 'StaleCopyError';
}

/** Consecutive writes to one file; they become one system call. */
interface WriteRun {
  readonly name: string;
  readonly at: number;
  readonly parts: Uint8Array[];
  end: number;
}

export class FileLogReader implements LogEnd {
  /** Number of the last record that was applied. */
  number = 0;
  term = 0;
  readonly createdAt: Map<string, number> = new Map();
  readonly #log: ReplicatedLog;
  readonly #prefix: string;
  #run: WriteRun | null = null;

  constructor(log: ReplicatedLog, prefix: string) {
    this.#log = log;
    this.#prefix = prefix;
  }

  /**
   * Applies the records that the log has now. After `EngineError`, `io`, it may be called again;
   * after any other error the copy is unusable.
   * @param isThorough asks all replicas where the log ends, in case one has lost its last records
   */
  async catchUp(files: Disk, signal?: AbortSignal, isThorough = false): Promise<void> {
    const last = await this.#last(isThorough ? Number.POSITIVE_INFINITY : 1);
    if (this.term === 0) this.number = decodeFileRecord(last.bytes).keepFrom - 1;
    await this.#read(files, last.number, Number.POSITIVE_INFINITY, signal);
  }

  /** Applies the records up to number `end`, and no later one. Fails like `catchUp`. */
  advanceTo(files: Disk, end: number): Promise<void> {
    return this.#read(files, end, end);
  }

  async #last(numberMin: number): Promise<LogRecord> {
    const last = await lastRecord(this.#log, numberMin);
    if (last !== null) return last;
    throw new EngineError('io', `the log servers have no records of the log "${this.#prefix}"`);
  }

  async #read(files: Disk, endMin: number, endMax: number, signal?: AbortSignal): Promise<void> {
    while (this.number < endMin) {
      for (const record of await this.#nextRecords(signal)) {
        if (record.number !== this.number + 1 || record.number > endMax) break;
        await this.#applyRecord(files, record);
      }
      await this.#writeRun(files);
    }
  }

  /** Asks the replicas until one returns a batch that begins with the next record. */
  async #nextRecords(signal?: AbortSignal): Promise<readonly LogRecord[]> {
    const wanted = this.number + 1;
    const name = `record ${wanted} of the log "${this.#prefix}"`;
    let isHole = false;
    for (let ask = 0; ask < ASKS_MAX; ask += 1) {
      signal?.throwIfAborted();
      const records = await this.#log.read(wanted);
      if (records[0]?.number === wanted) return records;
      if (records.length === 0 || isHole) continue;
      // Only records before the newest `keepFrom` are ever trimmed.
      const { keepFrom } = decodeFileRecord((await this.#last(records.at(-1)!.number)).bytes);
      if (wanted < keepFrom) throw new StaleCopyError(`${name} is gone`);
      isHole = true;
      this.#log.reportHole?.(wanted);
    }
    throw new EngineError('io', `none of the log servers that answer has ${name}`);
  }

  async #applyRecord(files: Disk, { number, bytes }: LogRecord): Promise<void> {
    const { term, keepFrom, operations } = decodeFileRecord(bytes);
    if (operations.length === 0 && keepFrom === number && this.createdAt.size > 0) {
      throw new StaleCopyError('the data of the cluster was replaced');
    }
    for (const operation of operations) {
      if (operation.kind === OperationKind.create) this.createdAt.set(operation.name, number);
      // A trimmed log begins amid the writes to files that were removed later.
      if (this.createdAt.has(operation.name)) await this.#apply(files, operation);
    }
    this.number = number;
    this.term = term;
  }

  async #apply(files: Disk, { kind, name, at, bytes }: Operation): Promise<void> {
    const isWrite = kind === OperationKind.write;
    if (!isWrite || this.#run?.name !== name || this.#run.end !== at) await this.#writeRun(files);
    if (isWrite) {
      this.#run ??= { name, at, parts: [], end: at };
      this.#run.parts.push(bytes);
      this.#run.end += bytes.length;
    } else if (kind === OperationKind.remove) {
      this.createdAt.delete(name);
      await files.remove(name);
    } else await withFile(files, name, kind === OperationKind.create, file => file.truncate(at));
  }

  async #writeRun(files: Disk): Promise<void> {
    if (this.#run === null) return;
    const { name, at, parts } = this.#run;
    this.#run = null;
    await withFile(files, name, false, file => file.write(Buffer.concat(parts), at));
  }
}
