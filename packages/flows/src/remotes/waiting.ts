/** Timeouts for calls to a remote. */
import { type Clock, sleep, type Timer } from '@godwit/runtime';
import { RemoteError } from './remote-error.ts';

/** A remote that is silent for this long counts as down. */
export const silenceMsMax = 30_000;

/** A remote has not answered for 30 s. */
export class Silence extends RemoteError {
  constructor() {
    super('down', `no answer for ${silenceMsMax / 1000} s`);
  }
}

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
      else reject(new Silence());
    };
    let timer: Timer = clock.after(silenceMsMax, check);
    result.finally(() => timer.cancel()).then(resolve, reject);
  });
}

/** Gives a library one second to close its connection. Never rejects. */
export async function closeBriefly(clock: Clock, closing: Promise<unknown>): Promise<void> {
  const closed = new AbortController();
  void closing.catch(() => {}).then(() => closed.abort());
  await sleep(clock, 1000, closed.signal);
}
