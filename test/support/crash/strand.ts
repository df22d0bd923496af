/** One aspect that the crash test checks. All strands go through the same crashes. */
import { type Clock, sleep } from '@godwit/runtime';
import type { SeededRandom } from '@godwit/testkit';
import type { Faults } from './faults.ts';

export interface StrandContext {
  readonly clock: Clock;
  readonly random: SeededRandom;
  readonly faults: Faults;
  readonly hasHomes?: boolean | undefined;
}

export interface Strand {
  /** Called when the broker listens. Generates load until {@link down}. */
  up(port: number): void;
  /** The broker is about to stop in order, and will end all connections. {@link down} follows. */
  stopping?(): void;
  /** The broker is killed, or will be at any moment. */
  down(): void;
  /** Stops the load, waits for all owed messages and reports faults. The broker stays up. */
  settle(): Promise<void>;
  /** Closes every connection. */
  close(): void;
}

const pollMs = 50;

/**
 * Waits for `isDone`, giving up when `progress` has not changed for `patienceMs`.
 *
 * @returns whether `isDone` became true
 */
export async function waitFor(
  clock: Clock,
  isDone: () => boolean,
  patienceMs: number,
  progress: () => number = () => 0,
): Promise<boolean> {
  let last = progress();
  let untilMs = clock.monotonicMs() + patienceMs;
  while (!isDone()) {
    await sleep(clock, pollMs);
    if (progress() !== last) untilMs = clock.monotonicMs() + patienceMs;
    last = progress();
    if (clock.monotonicMs() > untilMs) return isDone();
  }
  return true;
}
