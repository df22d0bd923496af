/** An error that reports all issues of a configuration together. */

export interface ConfigIssue {
  /** The error's location: `godwit.toml:12`, an environment variable, or an option. */
  readonly place: string;
  /** Names the problem, the given value and the expected value. */
  readonly message: string;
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
