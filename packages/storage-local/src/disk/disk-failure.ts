/** Converts disk errors to `EngineError`. */

import { EngineError } from '@godwit/storage';
import { saysFull, saysShortage } from './disk.ts';

/** Returns an `EngineError` unchanged, and wraps any other error as `full` or `io`. */
export function diskFailure(error: unknown): EngineError {
  if (error instanceof EngineError) return error;
  const message = error instanceof Error ? error.message : String(error);
  if (saysFull(error)) return new EngineError('full', message, { cause: error });
  if (saysShortage(error))
    return new EngineError('io', `${shortageText(error)}: ${message}`, { cause: error });
  const cause =
    Object(error).code === 'ENOENT' ? 'a file or folder was deleted' : 'the disk failed';
  return new EngineError('io', `${cause}: ${message}`, { cause: error });
}

function shortageText(error: unknown): string {
  return Object(error).code === 'EMFILE'
    ? 'the process has reached its limit on open files (raise ulimit -n or LimitNOFILE)'
    : 'the system is short of memory or open files';
}
