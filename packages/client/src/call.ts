/** Lets a call end early: when its signal is aborted or its time is up. */
import type { Clock } from '@godwit/runtime';
import type { CallOptions } from './call-options.ts';
import { milliseconds } from './check.ts';
import { MqttError } from './errors.ts';

/** Settles the call; only the first time counts. */
export interface Settle<T> {
  resolve(value: T): void;
  reject(error: unknown): void;
}

/**
 * Begins something, unless the client begins nothing any more, and waits for it no longer than
 * `options` allow.
 *
 * @param begin starts it, unless it is too late already; what it throws rejects the call
 * @param giveUp undoes it and names the error to reject with
 * @throws RangeError when `timeoutMs` is out of range
 */
export function call<T>(
  { clock, obstacle }: { clock: Clock; obstacle: MqttError | undefined },
  { signal, timeoutMs }: CallOptions,
  begin: (settle: Settle<T>) => void,
  giveUp: (error: MqttError) => unknown = error => error,
): Promise<T> {
  return new Promise((resolve, reject) => {
    // Most calls cannot end early, and skip the cost of watching for it.
    if (!signal && timeoutMs === undefined && !obstacle) return begin({ resolve, reject });
    const end = (error: MqttError): void => settle.reject(giveUp(error));
    const abort = (): void => end(new MqttError('aborted', undefined, { cause: signal!.reason }));
    const timer =
      timeoutMs !== undefined &&
      clock.after(milliseconds('timeoutMs', timeoutMs), () => {
        end(new MqttError('timeout', timeoutMs));
      });
    const stop = (): void => {
      signal?.removeEventListener('abort', abort);
      if (timer) timer.cancel();
    };
    const settle: Settle<T> = {
      resolve: value => {
        stop();
        resolve(value);
      },
      reject: error => {
        stop();
        reject(error);
      },
    };
    signal?.addEventListener('abort', abort);
    if (signal?.aborted) abort();
    else if (obstacle) end(obstacle);
    else {
      try {
        begin(settle);
      } catch (error) {
        settle.reject(error);
      }
    }
  });
}

/** A function that the program handed in has thrown: that harms nobody else, and is seen. */
export function uncaught(error: unknown): void {
  queueMicrotask(() => {
    throw error;
  });
}
