/** One entry in the list of problems that the API, the commands and the metrics show. */

export interface Alarm {
  /** `cluster`, `storage`, `load`, `file`, `flow`, `queue`, `certificate`, `drain`, `home`, or a limit's counter. */
  readonly name: string;
  /** `critical`: clients are not served as they should be. */
  readonly severity: 'warning' | 'critical';
  /** What is wrong. */
  readonly message: string;
  /** What to do about it. A home of an older version does not say. */
  readonly nextStep?: string | undefined;
  /** When it was first noticed, in ISO 8601. */
  readonly since?: string | undefined;
  /** With several homes: the home concerned, unless the alarm is about all. */
  readonly home?: number;
}
