/** The error for invalid command-line usage. */

/** Printed as one line without a stack. `message` names the given and the expected value. */
export class UsageError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'UsageError';
  }
}
