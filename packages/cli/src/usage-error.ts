/** The error for invalid command-line usage. */

/** Printed as one line without a stack. `message` names the given and the expected value. */
export class UsageError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'UsageError';
  }
}

/** The error for a file that `flag` names. */
export function unreadableFile(flag: string, file: string, error: unknown): UsageError {
  // The system's message ends with the call and the path.
  const [why] = (error as Error).message.split(', ');
  return new UsageError(`cannot read ${file}: ${why}; check ${flag}`);
}
