/** The error for a payload that does not fit its typed topic. */
import type { SchemaIssue } from './standard-schema.ts';

/** The schema rejected a value, or the codec could not decode the bytes (see `cause`). */
export class InvalidPayloadError extends Error {
  readonly topic: string;
  /** The schema's findings; empty if the payload could not be decoded. */
  readonly issues: readonly SchemaIssue[];

  constructor(topic: string, issues: readonly SchemaIssue[], init?: { cause: unknown }) {
    const [first] = issues;
    const why = first === undefined ? 'it cannot be decoded' : `${place(first)}${first.message}`;
    super(`the payload of ${topic} is invalid: ${why}`, init);
    this.name = 'InvalidPayloadError';
    this.topic = topic;
    this.issues = issues;
  }
}

function place({ path = [] }: SchemaIssue): string {
  if (path.length === 0) return '';
  return `${path.map(part => String(typeof part === 'object' ? part.key : part)).join('.')}: `;
}
