/** Converts disk errors to `EngineError`. */

import { EngineError } from '@godwit/storage';
import { saysFull } from './disk.ts';

/** Returns an `EngineError` unchanged, and wraps any other error as `full` or `io`. */
export function diskFailure(error: unknown): EngineError {
  if (error instanceof EngineError) return error;
  const message = error instanceof Error ? error.message : String(error);
  if (saysFull(error)) return new EngineError('full', message, { cause: error });
  return new EngineError('io', `the disk failed: ${message}`, { cause: error });
}
