/** Timeouts for calls to a remote, and running such calls one after another. */
import type { Clock, Timer } from '@godwit/runtime';
import { RemoteError } from './remote-error.ts';

/** A remote that is silent for this long counts as down. */
export const silenceMsMax = 30_000;

/** Runs `call`, and rejects after 30 s without a result. Calling `onProgress` restarts the 30 s. */
export function withTimeout<T>(
  clock: Clock,
  call: (onProgress: () => void) => Promise<T>,
): Promise<T> {
  return new Promise((resolve, reject) => {
    let progressAtMs = clock.monotonicMs();
    const result = call(() => {
      progressAtMs = clock.monotonicMs();
    });
    const check = (): void => {
      const leftMs = progressAtMs + silenceMsMax - clock.monotonicMs();
      if (leftMs > 0) timer = clock.after(Math.ceil(leftMs), check);
      else reject(new RemoteError('down', `no answer for ${silenceMsMax / 1000} s`));
    };
    let timer: Timer = clock.after(silenceMsMax, check);
    result.finally(() => timer.cancel()).then(resolve, reject);
  });
}

/** Resolves after `delayMs`, or as soon as `signal` is aborted. */
export function pause(clock: Clock, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise(resolve => {
    const end = (): void => {
      timer.cancel();
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const timer = clock.after(delayMs, end);
    if (signal?.aborted) end();
    else signal?.addEventListener('abort', end);
  });
}

/** Gives a library one second to close its connection. Never rejects. */
export async function closeBriefly(clock: Clock, closing: Promise<unknown>): Promise<void> {
  const closed = new AbortController();
  void closing.catch(() => {}).then(() => closed.abort());
  await pause(clock, 1000, closed.signal);
}

/** Runs asynchronous calls one at a time, in the order in which they were made. */
export class Serializer {
  #last: Promise<unknown> = Promise.resolve();

  run<T>(call: () => Promise<T>): Promise<T> {
    const result = this.#last.then(call);
    this.#last = result.catch(() => {});
    return result;
  }
}
