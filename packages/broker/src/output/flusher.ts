/**
 * One deferred call per tick that writes out every connection with something to say, so that all
 * reads of a turn of the event loop are answered by one write each.
 */
import type { Clock } from '@godwit/runtime';
import type { Histogram } from '../metrics/histogram.ts';

interface Flushable {
  flush(): void;
}

/** One turn in so many is timed. A power of 2. */
const timedTurns = 8;

export class Flusher {
  readonly #clock: Clock;
  /** Seconds that a turn took, from its first answer on. */
  readonly #durations: Histogram;
  #turns: number;
  /** Monotonic time of the first answer; 0 while the turn is not timed. */
  #sinceMs: number;
  #dirty: Flushable[];
  #spare: Flushable[];
  #scheduled: boolean;
  readonly #run: () => void;

  constructor(clock: Clock, durations: Histogram) {
    this.#clock = clock;
    this.#durations = durations;
    this.#turns = 0;
    this.#sinceMs = 0;
    this.#dirty = [];
    this.#spare = [];
    this.#scheduled = false;
    this.#run = () => this.#flush();
  }

  /** Has `outbox` flushed at the end of this tick; the outbox calls it once per tick. */
  add(outbox: Flushable): void {
    this.#dirty.push(outbox);
    if (!this.#scheduled) {
      this.#scheduled = true;
      this.#turns = (this.#turns + 1) & (timedTurns - 1);
      if (this.#turns === 0) this.#sinceMs = this.#clock.monotonicMs();
      this.#clock.defer(this.#run);
    }
  }

  #flush(): void {
    const batch = this.#dirty;
    this.#dirty = this.#spare;
    this.#scheduled = false;
    for (const outbox of batch) outbox.flush();
    batch.length = 0;
    this.#spare = batch;
    if (this.#sinceMs === 0) return;
    this.#durations.observe((this.#clock.monotonicMs() - this.#sinceMs) / 1000);
    this.#sinceMs = 0;
  }
}
