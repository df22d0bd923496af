/** A stored user's JSON record: how a change is checked and merged into it, and how it is read. */
import { type AclRule, AclRuleError, clientRules } from '../acl/acl-rule.ts';
import { nameBytesMax, type User, userOf } from './user-file.ts';

/** The fields of a user besides name and password. A field that is not set is absent. */
export interface UserFields {
  readonly groups: readonly string[];
  /** The user's own rules, as a token's `acl` claim has them; at most 100. */
  readonly rules?: readonly object[];
  /** Values for `${name}` in rules and mount points. */
  readonly attributes?: Readonly<Record<string, string>>;
  /** The only client identifier that the user may use. */
  readonly clientId?: string;
  /** Refuses the user's logins. The sessions stay. */
  readonly disabled?: true;
}

export interface UserRecord extends UserFields {
  readonly hash: string;
}

/** Omitted fields stay unchanged, and null clears a field. A new user needs `password` or `hash`. */
export interface UserChange {
  /** 1 to 65,535 bytes; stored as argon2id. */
  readonly password?: string | undefined;
  /** Instead of `password`: a hash as password files have it. */
  readonly hash?: string | undefined;
  /** Groups for access rules; at most 1,000. */
  readonly groups?: readonly string[] | undefined;
  readonly rules?: readonly object[] | null | undefined;
  readonly attributes?: Readonly<Record<string, string>> | null | undefined;
  readonly clientId?: string | null | undefined;
  readonly disabled?: boolean | undefined;
}

export interface StoredUser extends User {
  readonly record: UserRecord;
}

/** An invalid field of a user. The message begins with the field, as in `rules.0.topics: …`. */
export class UserFieldError extends RangeError {
  readonly issues: readonly { readonly field: string; readonly message: string }[];

  constructor(field: string, message: string) {
    super(`${field}: ${message}`);
    this.issues = [{ field, message }];
  }
}

const groupsMax = 1000;
const groupLengthMax = 1024;
const rulesMax = 100;
/** Upper bound on a user's rules, and on a user's attributes, as JSON. */
const fieldBytesMax = 64 * 1024;

/** @throws UserFieldError */
export function checkUser(name: string, change: UserChange): void {
  const { password, hash, groups, rules, attributes, clientId } = change;
  if (!isText(name) || !name.isWellFormed()) {
    throw new UserFieldError('name', `expected 1 to ${nameBytesMax} bytes of UTF-8`);
  }
  if (groups !== undefined) checkGroups(groups);
  if (password !== undefined && hash !== undefined) {
    throw new UserFieldError('hash', 'stands beside password, expected one of them');
  }
  for (const [field, text] of Object.entries({ password, clientId })) {
    if (typeof text !== 'string' || isText(text)) continue;
    throw new UserFieldError(field, `expected 1 to ${nameBytesMax} bytes`);
  }
  for (const [field, value] of Object.entries({ rules, attributes })) {
    if (Buffer.byteLength(JSON.stringify(value ?? null)) <= fieldBytesMax) continue;
    throw new UserFieldError(field, `expected at most ${fieldBytesMax} bytes of JSON`);
  }
  if (rules) checkRules(rules);
  for (const key of Object.keys(attributes ?? {})) {
    if (/^[^}/+#\p{Cc}]{1,255}$/u.test(key)) continue;
    const expected = 'expected a name of 1 to 255 characters without }, /, + and #';
    throw new UserFieldError(`attributes.${key}`, expected);
  }
}

/** Applies a checked change, whose password has become `hash`. @throws UserFieldError */
export function changedUser(name: string, old: UserRecord | null, change: UserChange): StoredUser {
  const { hash = old?.hash, groups = old?.groups ?? [], rules = old?.rules } = change;
  const {
    attributes = old?.attributes,
    clientId = old?.clientId,
    disabled = old?.disabled,
  } = change;
  if (hash === undefined) throw new UserFieldError('password', 'a new user needs one');
  const user = storedUser(name, {
    hash,
    groups: [...groups],
    ...(rules && { rules: structuredClone(rules) }),
    ...(attributes && Object.keys(attributes).length > 0 && { attributes: { ...attributes } }),
    ...(clientId && { clientId }),
    ...(disabled && { disabled }),
  });
  if (user === null)
    throw new UserFieldError('hash', 'expected what "godwit passwd - NAME" prints after "NAME:"');
  return user;
}

/** @returns null for a hash of an unknown kind @throws AclRuleError */
export function storedUser(name: string, record: UserRecord): StoredUser | null {
  const user = userOf(record.hash, record.groups);
  const rules: readonly AclRule[] | undefined =
    record.rules && clientRules(record.rules, 'user', `user ${name}`);
  return user && { ...record, ...user, rules, record };
}

/** Whether the record has a field that the versions before data format 5 would ignore. */
export function hasNewerFields(record: UserRecord): boolean {
  return Object.keys(record).some(key => key !== 'hash' && key !== 'groups');
}

function isText(text: string): boolean {
  return text !== '' && Buffer.byteLength(text) <= nameBytesMax;
}

function checkGroups(groups: readonly string[]): void {
  const isGroup = (one: unknown): boolean =>
    typeof one === 'string' && one !== '' && one.length <= groupLengthMax;
  if (Array.isArray(groups) && groups.length <= groupsMax && groups.every(isGroup)) return;
  const expected = `expected at most ${groupsMax} names of 1 to ${groupLengthMax} characters`;
  throw new UserFieldError('groups', expected);
}

function checkRules(rules: readonly object[]): void {
  if (rules.length > rulesMax) {
    throw new UserFieldError('rules', `expected at most ${rulesMax}; put more into a rule set`);
  }
  for (const [at, rule] of rules.entries()) {
    try {
      clientRules([rule], 'user');
    } catch (error) {
      if (!(error instanceof AclRuleError)) throw error;
      throw new UserFieldError(`rules.${at}${error.key && `.${error.key}`}`, error.message);
    }
  }
}
