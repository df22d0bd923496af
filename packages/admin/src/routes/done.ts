/** Converts a failed change to an API error. */
import { Problem } from '../http/problem.ts';

/**
 * Awaits a change.
 * @throws Problem 400 for an invalid field, 503 if the change cannot be made or stored now
 */
export async function done<T>(change: Promise<T>): Promise<T> {
  try {
    return await change;
  } catch (error) {
    if (error instanceof Problem) throw error;
    const { message, issues } = error as Error & Pick<Problem, 'issues'>;
    throw error instanceof RangeError
      ? Problem.invalid(message, issues)
      : new Problem(503, message);
  }
}
