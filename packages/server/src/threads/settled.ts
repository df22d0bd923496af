/** Waits for work that runs side by side. */

/** Like `Promise.all`, but rejects only when all work has ended, so that a clean-up misses none. */
export async function settled<T>(work: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(work);
  return Promise.all(work);
}
