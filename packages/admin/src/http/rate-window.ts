/** A fixed-window rate limiter with one counter for each name. */
import type { Clock } from '@godwit/runtime';
import { Problem } from './problem.ts';

/** Upper bound on names counted separately. Further names share one counter. */
const namesMax = 1024;
const others = 'others';

export interface RateWindowOptions {
  readonly seconds: number;
  readonly countMax: number;
  /** The counted thing's name in error messages, such as `requests`. */
  readonly what: string;
  readonly clock: Clock;
}

export class RateWindow {
  readonly #options: RateWindowOptions;
  /** Counts in the current window, by name. */
  readonly #counts: Map<string, number>;
  #window: number;

  constructor(options: RateWindowOptions) {
    this.#options = options;
    this.#counts = new Map();
    this.#window = 0;
  }

  /** @throws Problem if `name` exceeds the limit */
  count(name: string): void {
    const { seconds, countMax, what, clock } = this.#options;
    const now = clock.monotonicMs() / 1000;
    const window = Math.floor(now / seconds);
    if (window !== this.#window) {
      this.#window = window;
      this.#counts.clear();
    }
    const isKnown = this.#counts.has(name) || this.#counts.size < namesMax;
    const key = isKnown ? name : others;
    const count = (this.#counts.get(key) ?? 0) + 1;
    this.#counts.set(key, count);
    if (count <= countMax) return;
    const waitSeconds = Math.max(1, Math.ceil((window + 1) * seconds - now));
    throw new Problem(429, `at most ${countMax} ${what} in ${seconds} s`, waitSeconds);
  }

  /** Like {@link count}, but an attempt within the limit is not counted. */
  check(name: string): void {
    this.count(name);
    this.takeBack(name);
  }

  /** Undoes the last count of `name`, for an attempt that succeeded. */
  takeBack(name: string): void {
    const key = this.#counts.has(name) ? name : others;
    const count = this.#counts.get(key) ?? 0;
    if (count > 0) this.#counts.set(key, count - 1);
  }
}
