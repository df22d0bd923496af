/** Work on the data of a broker, which must not be running meanwhile. */

/** Awaits `work`, and adds advice to the error if the data directory is locked. */
export async function whenStopped(work: Promise<number>): Promise<number> {
  try {
    return await work;
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'locked')) throw error;
    throw new Error(`${error.message}; stop the broker first`, { cause: error });
  }
}
