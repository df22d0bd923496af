/** Lets a call end early: when its signal is aborted or its time is up. */

import type { Clock } from '@godwit/runtime';
import type { CallOptions } from './call-options.ts';
import { milliseconds } from './check.ts';
import { MqttError } from './errors.ts';
import { listen } from './listen.ts';

/** Settles the call; only the first time counts. */
export interface Settle<T> {
  resolve(value: T): void;
  reject(error: unknown): void;
}

/**
 * Starts an operation and waits for it as long as `options` allow.
 * @param begin starts it, unless the client is closing or the signal is aborted; an exception
 *   rejects the call
 * @param giveUp undoes the operation and returns the error to reject with
 * @throws RangeError if `timeoutMs` is out of range
 */
export function call<T>(
  { clock, closeError }: { clock: Clock; closeError?: MqttError },
  { signal, timeoutMs }: CallOptions,
  begin: (settle: Settle<T>) => void,
  giveUp: (error: MqttError) => unknown = error => error,
): Promise<T> {
  return new Promise((resolve, reject) => {
    // Most calls cannot end early, and skip the cost of watching for it.
    if (!signal && timeoutMs === undefined && !closeError) return begin({ resolve, reject });
    const end = (error: MqttError): void => settle.reject(giveUp(error));
    const abort = (): void => end(new MqttError('aborted', undefined, { cause: signal!.reason }));
    const timer =
      timeoutMs !== undefined &&
      clock.after(milliseconds('timeoutMs', timeoutMs), () => {
        end(new MqttError('timeout', timeoutMs));
      });
    const stopListening = listen(signal, 'abort', abort);
    const withCleanup =
      <V>(finish: (value: V) => void) =>
      (value: V): void => {
        stopListening();
        if (timer) timer.cancel();
        finish(value);
      };
    const settle: Settle<T> = { resolve: withCleanup(resolve), reject: withCleanup(reject) };
    try {
      if (signal?.aborted) abort();
      else if (closeError) end(closeError);
      else begin(settle);
    } catch (error) {
      settle.reject(error);
    }
  });
}

/** Rethrows an error from the program's callback as an uncaught one, outside the client's code. */
export function uncaught(error: unknown): void {
  queueMicrotask(() => {
    throw error;
  });
}

/** Calls back in a microtask. Jest's fake timers hold back `queueMicrotask`, but not promises. */
export function soon(callback: () => void): void {
  Promise.resolve().then(callback).catch(uncaught);
}
