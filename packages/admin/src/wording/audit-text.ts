/** Says an entry of the audit log in sentences, for the dashboard and for `godwit ctl audit`. */
import type { AuditChange, AuditEntry } from '../audit-entry.ts';
import { requestText } from './request-text.ts';
import { ruleText } from './rule-text.ts';

/** One value before and after. Null: there was none, or there is none any more. */
export interface ValueChange {
  readonly label: string;
  readonly before: string | null;
  readonly after: string | null;
}

export interface AuditSentence {
  /** Without its subject and full stop, as `disabled the user meter-7`. */
  readonly text: string;
  readonly values: readonly ValueChange[];
}

type Fields = Readonly<Record<string, unknown>>;

/** Of a longer value, only the part that differs is shown. */
const wholeLengthMax = 160;
/** Unchanged characters that are shown on each side of a difference. */
const contextLength = 30;

const nouns: Readonly<Record<string, string>> = {
  users: 'the user',
  flows: 'the flow',
  streams: 'the stream',
  queues: 'the queue',
  schemas: 'the schema',
  'rule-sets': 'the rule set',
  rules: 'the rule at',
  limits: 'the limit',
  config: 'the setting',
  attributes: 'the attributes of the client',
  'client-limits': 'the limits of',
};

const targets: Readonly<Record<string, string>> = {
  clientId: 'the client',
  username: 'the user',
  user: 'the user',
  group: 'the group',
  address: 'the address',
};

/** One sentence for each thing that the entry has changed, or else one about its request. */
export function auditSentences(entry: AuditEntry): AuditSentence[] {
  const { changes = [] } = entry;
  if (changes.length === 0) return [{ text: requestText(entry), values: [] }];
  return changes.map(change => ({
    text: changeText(change),
    values: valuesOf(change).map(narrowed),
  }));
}

/** The values of one change, as `groups: from staff to guests`. */
export function valuesLine(change: AuditChange): string {
  return valuesOf(change).map(narrowed).map(valueLine).join('; ');
}

/** An entry in one line, as `changed the user ada (groups: from staff to guests)`. */
export function auditLine(entry: AuditEntry): string {
  const sentences = auditSentences(entry).map(({ text, values }) =>
    values.length === 0 ? text : `${text} (${values.map(valueLine).join('; ')})`,
  );
  return sentences.join('; ');
}

/** Cuts two long values down to the part that differs, with some text around it. */
function narrowed(change: ValueChange): ValueChange {
  const { label, before, after } = change;
  if (before === null || after === null) return change;
  if (Math.max(before.length, after.length) <= wholeLengthMax) return change;
  const [old, now] = [Array.from(before), Array.from(after)];
  const shorter = Math.min(old.length, now.length);
  let head = 0;
  while (head < shorter && old[head] === now[head]) head += 1;
  let tail = 0;
  while (tail < shorter - head && old.at(-1 - tail) === now.at(-1 - tail)) tail += 1;
  const [start, rest] = [head, tail].map(same => Math.max(0, same - contextLength));
  const cut = (letters: readonly string[]): string =>
    (start > 0 ? '…' : '') +
    letters.slice(start, letters.length - rest).join('') +
    (rest > 0 ? '…' : '');
  return { label, before: cut(old), after: cut(now) };
}

function valueLine({ label, before, after }: ValueChange): string {
  if (before === null) return `${label}: now ${after}`;
  return after === null ? `${label}: no longer ${before}` : `${label}: from ${before} to ${after}`;
}

function changeText({ kind, name, before, after }: AuditChange): string {
  const isAboutClients = kind === 'bans' || kind === 'client-limits';
  const shown = isAboutClients
    ? name
        .replace(/^(\w+):/, (_, target) => `${targets[target] ?? target} `)
        .replace(/\0(.*)/s, (_, tenant) => (tenant ? ` in ${tenant}` : ' outside the tenants'))
    : name;
  if (kind === 'bans') return `${after === null ? 'lifted the ban of' : 'banned'} ${shown}`;
  const thing = `${nouns[kind] ?? kind} ${shown}`;
  if (kind === 'limits' || kind === 'config') return `changed ${thing}`;
  if (before === null) return `added ${thing}`;
  if (after === null) return `removed ${thing}`;
  const [wasDisabled, isDisabled] = [before, after].map(one => fieldsOf(one).disabled === true);
  if (wasDisabled !== isDisabled) return `${isDisabled ? 'disabled' : 'enabled'} ${thing}`;
  const revoked = kind === 'users' ? revokedCount(before, after) : 0;
  if (revoked === 0) return `changed ${thing}`;
  return `revoked ${revoked === 1 ? 'a certificate' : `${revoked} certificates`} of ${thing}`;
}

/**
 * Counts the certificates that a change of a user has revoked. A change that adds a certificate
 * revokes none, although it removes the expired ones.
 */
function revokedCount(before: unknown, after: unknown): number {
  const [old, now] = [before, after].map(user =>
    [fieldsOf(user).certificates ?? []].flat().map(one => fieldsOf(one).fingerprint256),
  );
  return now.every(one => old.includes(one)) ? old.length - now.length : 0;
}

function valuesOf({ kind, before, after }: AuditChange): ValueChange[] {
  if (kind === 'rules') return ruleChanges([before ?? []].flat(), [after ?? []].flat());
  if (![before, after].every(one => one === null || isFields(one))) {
    return [{ label: 'value', before: valueText(before), after: valueText(after) }];
  }
  const [old, now] = [fieldsOf(before), fieldsOf(after)];
  const hasRules = kind === 'users' || kind === 'rule-sets';
  // The sentence itself says these.
  const said = {
    users: ['disabled'],
    bans: ['kind', 'value', 'mountPoint'],
    'client-limits': ['kind', 'value'],
  }[kind];
  return [...new Set([...Object.keys(old), ...Object.keys(now)])].flatMap(key => {
    if (said?.includes(key) && (key !== 'disabled' || (before && after))) return [];
    if (hasRules && key === 'rules') return ruleChanges(old.rules ?? [], now.rules ?? []);
    if (key === 'hasNewPassword') {
      return before === null ? [] : { label: 'password', before: null, after: 'a new one' };
    }
    if (kind === 'users' && (key === 'oldPassword' || key === 'certificates')) {
      const [from, to] = [old[key], now[key]].map(credentialsText);
      return from === to
        ? []
        : { label: key === 'oldPassword' ? 'old password' : key, before: from, after: to };
    }
    const isEnd = kind === 'bans' && key === 'expiresAtMs';
    const [from, to] = [old[key], now[key]].map(isEnd ? endText : valueText);
    return from === to ? [] : { label: isEnd ? 'ends' : key, before: from, after: to };
  });
}

/** The rules that only one of two lists has. */
function ruleChanges(before: unknown, after: unknown): ValueChange[] {
  const [old, now] = [before, after].map(rules => new Set((rules as Fields[]).map(ruleText)));
  return [
    ...[...old]
      .filter(text => !now.has(text))
      .map(text => ({ label: 'rule', before: text, after: null })),
    ...[...now]
      .filter(text => !old.has(text))
      .map(text => ({ label: 'rule', before: null, after: text })),
  ];
}

/** An old password or a list of certificates, each with its end. */
function credentialsText(value: unknown = []): string | null {
  const texts = [value]
    .flat()
    .map(fieldsOf)
    .map(({ fingerprint256 = '', expiresAtMs }) =>
      `${String(fingerprint256).slice(0, 11)} valid until ${endText(expiresAtMs)}`.trim(),
    );
  return texts.join(', ') || null;
}

function endText(atMs: unknown): string | null {
  if (atMs === undefined) return null;
  if (typeof atMs !== 'number') return 'never';
  return `${new Date(atMs).toISOString().slice(0, 16).replace('T', ' ')} UTC`;
}

/** Null for a value that is absent or empty. */
function valueText(value: unknown): string | null {
  if (value === undefined || value === null) return null;
  if (typeof value !== 'object') return String(value) || null;
  const nested = (inner: unknown): string =>
    isFields(inner) ? `(${valueText(inner) ?? ''})` : (valueText(inner) ?? 'none');
  const parts = Array.isArray(value)
    ? value.map(nested)
    : Object.entries(value).map(([key, inner]) => `${key}=${nested(inner)}`);
  return parts.join(', ') || null;
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function fieldsOf(value: unknown): Fields {
  return isFields(value) ? value : {};
}
