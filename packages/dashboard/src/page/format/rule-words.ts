/** Says a user's rights, and the errors in rules, in the words of the pages. */
import type { FieldIssue } from '@godwit/admin';
import { listText } from '@godwit/admin/wording';

/** As `publish on own/#; subscribe on all topics`. The broker sends at most three topics per action. */
export function rightsSummary(topics: Readonly<Record<string, readonly string[]>>): string {
  const byTopics = Map.groupBy(Object.keys(topics), action => {
    const [first, second, third] = topics[action];
    if (first === '#') return 'all topics';
    return third === undefined ? listText(topics[action]) : `${first}, ${second} and more`;
  });
  return Array.from(byTopics, ([text, actions]) => `${listText(actions)} on ${text}`).join('; ');
}

/** The API counts rules from 0, and the editor from 1. Other messages stay as they are. */
export function ruleIssueText({ rule, message }: FieldIssue): string {
  return rule === undefined ? message : `Rule ${rule.number}: ${rule.error}`;
}
