/** Log servers in memory, for tests and simulations. Each node reaches them over its own path. */
import { EngineError } from '@godwit/storage';
import { type LogRecord, type Logs, type ReplicatedLog, replacedError } from './replicated-log.ts';

const BATCH_RECORDS = 16;

/** The faults between one node and the log servers. */
export interface LogPath {
  /** Awaited before and after each call takes effect. It may delay, reject or never settle. */
  travel?(): Promise<void>;
  /** How many of the newest records a read misses. */
  lag?(): number;
}

export class MemoryLogs {
  readonly #recordBytesMax: number;
  readonly #records = new Map<string, LogRecord[]>();

  constructor(recordBytesMax = 2048) {
    this.#recordBytesMax = recordBytesMax;
  }

  connect(path: LogPath = {}): Logs {
    return { home: this.#log('home', path), of: prefix => this.#log(`files ${prefix}`, path) };
  }

  #log(name: string, { travel, lag }: LogPath): ReplicatedLog {
    const records = this.#records.get(name) ?? [];
    this.#records.set(name, records);
    const visible = (): LogRecord[] =>
      records.slice(0, Math.max(1, records.length - (lag?.() ?? 0)));
    const call = async <T>(run: () => T): Promise<T> => {
      await travel?.();
      const result = run();
      await travel?.();
      return result;
    };
    const append = (bytes: Uint8Array, after: number): void => {
      if (bytes.length > this.#recordBytesMax)
        throw new EngineError('io', 'the record is too long');
      if (after !== (records.at(-1)?.number ?? 0)) throw replacedError();
      if (name === 'home') records.length = 0;
      records.push({ number: after + 1, bytes: new Uint8Array(bytes) });
    };
    return {
      recordBytesMax: this.#recordBytesMax,
      create: () => call(() => {}),
      append: (bytes, after) => call(() => append(bytes, after)),
      read: from =>
        call(() =>
          visible()
            .filter(({ number }) => number >= from)
            .slice(0, BATCH_RECORDS),
        ),
      last: () => call(() => visible().at(-1) ?? null),
      trim: number => call(() => void records.splice(0, number - records[0].number)),
    };
  }
}
