/** The refusal of a change to stored settings. */
import type { FieldIssue } from '@godwit/admin';

export class SettingError extends Error {
  override readonly name: string = 'SettingError';
  /** As in HTTP: 400 for an invalid document, 409 for a conflict, 412 for a stale ETag. */
  readonly status: 400 | 409 | 412;
  readonly issues: readonly FieldIssue[] | undefined;

  constructor(status: 400 | 409 | 412, message: string, issues?: readonly FieldIssue[]) {
    super(message);
    this.status = status;
    this.issues = issues;
  }
}

const issuesMax = 100;

/** An invalid document. Each issue's message names its field. */
export function invalid(issues: readonly FieldIssue[]): SettingError {
  const shown = issues.slice(0, issuesMax);
  return new SettingError(400, shown.map(({ message }) => message).join('; '), shown);
}
