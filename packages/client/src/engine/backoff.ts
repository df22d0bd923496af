/** Computes reconnect delays: exponential, with jitter so that clients do not retry together. */
import type { Random } from '@godwit/runtime';
import * as limits from '../limits.ts';
import type { ReconnectOptions } from '../options/options.ts';

/** Returns a function that gives the next delay in milliseconds, 1 to `maxMs`. */
export function backoff(options: ReconnectOptions, random: Pick<Random, 'uint32'>): () => number {
  const { jitter } = options;
  const minMs =
    options.minMs ?? Math.min(limits.reconnectMinMs, options.maxMs ?? limits.reconnectMinMs);
  const maxMs = options.maxMs ?? Math.max(limits.reconnectMaxMs, minMs);
  /** Upper bound on the next delay. With decorrelated jitter: the previous delay. */
  let boundMs = minMs;
  return () => {
    const fraction = jitter === 'none' ? 1 : random.uint32() / 2 ** 32;
    let delayMs = fraction * boundMs;
    if (jitter === 'decorrelated') {
      delayMs = Math.min(maxMs, minMs + fraction * (boundMs * 3 - minMs));
      boundMs = delayMs;
    } else boundMs = Math.min(maxMs, boundMs * 2);
    return Math.max(1, Math.ceil(delayMs));
  };
}
