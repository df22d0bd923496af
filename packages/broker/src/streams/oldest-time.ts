/** Remembers when a reader's oldest message arrived, so that lists and metrics need no disk. */
import type { QueueReader } from '../reader/queue-reader.ts';

export class OldestTime {
  /** As of the last {@link refresh}; null if the reader was empty. */
  timeMs: number | null = null;
  readonly #reader: QueueReader;
  #doneUpTo = -1;

  constructor(reader: QueueReader) {
    this.#reader = reader;
  }

  /** The arrival by today's calendar, so that the age is right although the clock was set since. */
  get calendarMs(): number | null {
    if (this.timeMs === null) return null;
    return this.timeMs + this.#reader.leadMs(this.#doneUpTo + 1) - this.#reader.leadMs();
  }

  async refresh(): Promise<void> {
    const { doneUpTo } = this.#reader;
    if (doneUpTo === this.#doneUpTo && this.timeMs !== null) return;
    this.timeMs = await this.#reader.oldestTimeMs();
    this.#doneUpTo = doneUpTo;
  }
}
