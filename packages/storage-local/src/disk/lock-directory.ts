/** Reserves a directory for one process by means of a lock file. */
import { join } from 'node:path';
import { LockedError, lockFile } from '@godwit/runtime/lock-file';
import { EngineError } from '@godwit/storage';

/** Locks the directory and returns the unlock function. Rejects with `EngineError` (`locked`). */
export async function lockDirectory(path: string): Promise<() => void> {
  try {
    return await lockFile(join(path, 'lock'), path);
  } catch (error) {
    if (!(error instanceof LockedError)) throw error;
    throw new EngineError('locked', error.message, { cause: error });
  }
}
