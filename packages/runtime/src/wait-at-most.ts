/** A deadline for waiting on a promise. */
import type { DatelessClock } from './clock.ts';

/** Settles like `work`, or resolves after `waitMsMax`. The work itself is not stopped. */
export async function waitAtMost(
  clock: DatelessClock,
  waitMsMax: number,
  work: Promise<unknown>,
): Promise<void> {
  const late = Promise.withResolvers<void>();
  const timer = clock.after(waitMsMax, late.resolve);
  await Promise.race([work, late.promise]).finally(() => timer.cancel());
}
