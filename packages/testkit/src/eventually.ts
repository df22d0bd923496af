/** Waits, in real time, for a state of another program that announces nothing. */
import { sleep, systemClock } from '@godwit/runtime';

/** A deadline only catches a hang, so it is far longer than any wait on a busy machine. */
const timeoutMs = 300_000;

/** Repeats `attempt` until it no longer throws. After `withinMs`, throws its last error. */
export async function eventually<T>(
  attempt: () => T | Promise<T>,
  withinMs: number = timeoutMs,
): Promise<T> {
  const deadlineMs = systemClock.monotonicMs() + withinMs;
  for (let pauseMs = 5; ; pauseMs = Math.min(2 * pauseMs, 200)) {
    try {
      return await attempt();
    } catch (error) {
      if (systemClock.monotonicMs() > deadlineMs) throw error;
    }
    await sleep(systemClock, pauseMs);
  }
}

/** Repeats `find` until it returns a truthy value. An error counts as "not yet". */
export function until<T>(find: () => T | Promise<T>, withinMs?: number): Promise<NonNullable<T>> {
  return eventually(async () => {
    const found = await find();
    if (!found) throw new Error(`waited in vain for ${find.toString()}`);
    return found;
  }, withinMs);
}
