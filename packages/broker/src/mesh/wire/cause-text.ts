/** Turns errors into text that can cross a link. */
import { errorText } from '@godwit/runtime';

/** The message of an error, for a warning or for the home that asked. */
export function causeText(error: unknown): string {
  return error instanceof Error ? error.message : errorText(error);
}
