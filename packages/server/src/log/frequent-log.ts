/**
 * A rate-limited log for events that clients can trigger at will, so that they cannot fill the
 * disk. Limits the lines per message and second, counts the rest, and truncates long texts.
 */
import { type Clock, systemClock } from '@godwit/runtime';
import type { Log, LogFields } from './log.ts';

/** Upper bound on lines per second with the same message. */
const linesPerSecondMax = 50;
/** Upper bound on a logged string, such as a client-supplied name, in characters. */
const textLengthMax = 256;
const windowMs = 1_000;

type Level = 'info' | 'warn' | 'error';

/** Counts the lines with the same message in a one-second window. */
interface Lines {
  sinceMs: number;
  count: number;
}

export class FrequentLog {
  readonly #log: Log;
  readonly #clock: Clock;
  readonly #lines: Map<string, Lines>;

  constructor(log: Log, clock: Clock = systemClock) {
    this.#log = log;
    this.#clock = clock;
    this.#lines = new Map();
  }

  /** @param message a fixed string; variable parts belong in `fields` */
  write(level: Level, message: string, fields: LogFields): void {
    if (!this.#log.has(level)) return;
    const nowMs = this.#clock.monotonicMs();
    let lines = this.#lines.get(message);
    // A window with suppressed lines ends only when their count is logged.
    const isOver = lines !== undefined && nowMs - lines.sinceMs >= windowMs;
    if (lines === undefined || (isOver && lines.count <= linesPerSecondMax)) {
      lines = { sinceMs: nowMs, count: 0 };
      this.#lines.set(message, lines);
    }
    lines.count += 1;
    if (lines.count <= linesPerSecondMax) this.#log[level](message, shortened(fields));
    else if (lines.count === linesPerSecondMax + 1) {
      this.#clock.after(windowMs, () => this.#end(level, message));
    }
  }

  #end(level: Level, message: string): void {
    const { count = 0 } = this.#lines.get(message) ?? {};
    this.#lines.delete(message);
    this.#log[level](message, { more: count - linesPerSecondMax });
  }
}

/** Truncates the long texts among `fields`. */
export function shortened(fields: LogFields): LogFields {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => {
      const isLong = typeof value === 'string' && value.length > textLengthMax;
      return [name, isLong ? `${value.slice(0, textLengthMax)}…` : value];
    }),
  );
}
