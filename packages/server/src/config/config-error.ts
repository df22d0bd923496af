/** An error that reports all issues of a configuration together. */

export interface Fault {
  /** Names the problem, the given value and the expected value. */
  readonly message: string;
  /** For a file that cannot be read: the system's error code, such as `ENOENT`. */
  readonly systemCode?: string | undefined;
}

export interface ConfigIssue extends Fault {
  /** The error's location: `godwit.toml:12`, an environment variable, or an option. */
  readonly place: string;
}

/** The message of an error, with the system's code if a failed system call is its `cause`. */
export function faultOf(error: unknown): Fault {
  const { message, cause } = Object(error);
  return cause?.syscall === undefined ? { message } : { message, systemCode: cause.code };
}

/** The configuration cannot be used; `message` has a line for each issue. */
export class ConfigError extends Error {
  readonly issues: readonly ConfigIssue[];

  constructor(issues: readonly ConfigIssue[]) {
    super(issues.map(({ place, message }) => `${place}: ${message}`).join('\n'));
    this.name = 'ConfigError';
    this.issues = issues;
  }
}
