/** The log of a worker thread. It sends its records to the main thread, which writes them. */
import type { LogConfig } from '../config/config.ts';
import { Log, type LogFields } from '../log/log.ts';
import { stillLoading } from '../log/opened-data.ts';

type Level = Exclude<LogConfig['level'], 'silent'>;

export type LogSink = (level: Level, message: string, fields: LogFields) => void;

export class ThreadLog extends Log {
  readonly #sink: LogSink;

  constructor(config: LogConfig, sink: LogSink) {
    super(config, { write() {} });
    this.#sink = sink;
  }

  override async open(): Promise<void> {}

  override debug(message: string, fields: LogFields = {}): void {
    this.#send('debug', message, fields);
  }

  override info(message: string, fields: LogFields = {}): void {
    this.#send('info', message, fields);
  }

  override warn(message: string, fields: LogFields = {}): void {
    this.#send('warn', message, fields);
  }

  override error(message: string, fields: LogFields = {}): void {
    this.#send('error', message, fields);
  }

  #send(level: Level, message: string, fields: LogFields): void {
    if (this.has(level)) this.#sink(level, message, fields);
  }
}

/** Writes records to `log`, each with the fields of `origin`. */
export function logSink(log: Log, origin: LogFields): LogSink {
  return (level, message, fields) => {
    if (message === stillLoading) void log.open();
    log[level](message, { ...origin, ...fields });
  };
}
