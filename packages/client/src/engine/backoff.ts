/** Computes reconnect delays: exponential, with jitter so that clients do not retry together. */
import type { Random } from '@godwit/runtime';
import * as limits from '../limits.ts';
import type { ReconnectOptions } from '../options.ts';

export class Backoff {
  readonly #random: Random;
  readonly #jitter: ReconnectOptions['jitter'];
  readonly #minMs: number;
  readonly #maxMs: number;
  /** Upper bound on the next delay. With decorrelated jitter: the previous delay. */
  #boundMs = 0;

  constructor({ minMs, maxMs, jitter }: ReconnectOptions, random: Random) {
    this.#random = random;
    this.#jitter = jitter;
    this.#minMs = minMs ?? Math.min(limits.reconnectMinMs, maxMs ?? limits.reconnectMinMs);
    this.#maxMs = maxMs ?? Math.max(limits.reconnectMaxMs, this.#minMs);
    this.reset();
  }

  /** The next delay in milliseconds, 1 to `maxMs`. */
  next(): number {
    const boundMs = this.#boundMs;
    const fraction = this.#jitter === 'none' ? 1 : this.#random.uint32() / 2 ** 32;
    const isDecorrelated = this.#jitter === 'decorrelated';
    const next = isDecorrelated
      ? this.#minMs + fraction * (boundMs * 3 - this.#minMs)
      : boundMs * 2;
    this.#boundMs = Math.min(this.#maxMs, next);
    return Math.max(1, Math.round(isDecorrelated ? this.#boundMs : fraction * boundMs));
  }

  /** Starts again from the shortest delay. */
  reset(): void {
    this.#boundMs = this.#minMs;
  }
}
