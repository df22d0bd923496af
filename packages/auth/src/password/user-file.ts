/**
 * Parses and edits the text of a password file: one `name:hash` line for each user. The caller does
 * the file I/O, and other modules implement the hashes.
 */
import type { Steps } from '@godwit/runtime/internal';
import type { AclRule } from '../acl/acl-rule.ts';
import { FileFaultError, type LineFault } from '../file-fault-error.ts';
import { SharedParser } from '../parse-once.ts';
import { argon2Check } from './argon2-hash.ts';
import { bcryptCheck, bcryptCostMax } from './bcrypt-hash.ts';
import { hexCheck } from './hex-hash.ts';
import { mosquittoCheck, type PasswordCheck } from './mosquitto-hash.ts';
import { goAuthCheck, pbkdf2IterationsMax } from './pbkdf2-hash.ts';
import { matchesScram, type StoredScram, storedScram } from './scram-hash.ts';

/** One user. */
export interface User extends PasswordCheck {
  /** The password hash as written in the file. */
  readonly hash: string;
  /** The credential for enhanced authentication; null unless the hash is a SCRAM hash. */
  readonly scram: StoredScram | null;
  readonly groups: readonly string[];
  /** The user's own access rules. Only a stored user has this field and the next four. */
  readonly rules?: readonly AclRule[] | undefined;
  readonly attributes?: Readonly<Record<string, string>>;
  /** The only client identifier that the user may use. */
  readonly clientId?: string;
  readonly disabled?: boolean;
  /** The replaced passwords, while they still hold. */
  old?(): OldPasswords | undefined;
}

/** A replaced password that holds until a wall time, in milliseconds. */
export interface OldPasswords {
  readonly passwords: readonly User[];
  readonly untilMs: number;
}

const usersMax = 1_000_000;
/** Longest user name that fits in CONNECT. */
export const nameBytesMax = 65_535;
export const userParser: SharedParser<ReadonlyMap<string, User>> = new SharedParser(usersIn);

/**
 * Users by name. Lines that are empty or begin with `#` are passed over.
 * @param file its name, for errors
 * @param onSkipped gets each invalid line, which is then no error. As in Mosquitto 2.0, the last
 *   line of a user counts.
 * @throws FileFaultError
 */
export function parseUsers(
  file: string,
  text: string,
  onSkipped?: (fault: LineFault) => void,
): ReadonlyMap<string, User> {
  return userParser.parse(file, text, onSkipped);
}

function* usersIn(
  file: string,
  text: string,
  onSkipped: (fault: LineFault) => void,
): Steps<ReadonlyMap<string, User>> {
  const users = new Map<string, User>();
  for (const [index, line] of linesOf(text).entries()) {
    yield;
    if (line.trim() === '' || line.trim().startsWith('#')) continue;
    const [name, hash] = partsOf(line);
    // Mosquitto ignores what follows a second colon.
    const user = name === '' ? null : (userOf(hash) ?? userOf(hash.split(':', 1)[0].trim()));
    // Never quote the line: it may hold a password.
    const message =
      user === null
        ? ((name ? hashBounds(hash) : null) ??
          'expected name:hash, as godwit passwd and mosquitto_passwd write it')
        : users.has(name)
          ? `a second line of user ${JSON.stringify(name)}`
          : users.size === usersMax
            ? `more than ${usersMax} users`
            : '';
    if (message === '' || (user !== null && users.has(name))) users.set(name, user!);
    if (message === '') continue;
    const fault = { line: index + 1, message };
    if (users.size === usersMax) throw new FileFaultError(file, [fault]);
    onSkipped(fault);
  }
  return users;
}

/** Returns the file's text with the user appended, or with the user's hash replaced in place. */
export function withUser(text: string, name: string, hash: string): string {
  const lines = linesOf(text);
  const at = lines.findIndex(line => partsOf(line)[0] === name);
  lines[at < 0 ? lines.length : at] = `${name}:${hash}`;
  return `${lines.join('\n')}\n`;
}

/** Returns the file's text without the user; null if the user does not exist. */
export function withoutUser(text: string, name: string): string | null {
  const lines = linesOf(text);
  const others = lines.filter(line => partsOf(line)[0] !== name);
  if (others.length === lines.length) return null;
  return others.map(line => `${line}\n`).join('');
}

/** Explains why a name is invalid in a password file; null if it is valid. */
export function userNameFault(name: string): string | null {
  if (name === '') return 'is empty';
  if (Buffer.byteLength(name) > nameBytesMax) return `has more than ${nameBytesMax} bytes`;
  if (name !== name.trim()) return 'begins or ends with white space';
  if (name.startsWith('#')) return 'begins with #, as a comment does';
  return /[:\p{Cc}]/u.test(name) ? 'has a colon or a control character' : null;
}

/** Builds a user from a password hash; null if the hash is invalid. */
export function userOf(hash: string, groups: readonly string[] = []): User | null {
  const scram = storedScram(hash);
  const check =
    scram === null ? argon2Check(hash) : (password: Uint8Array) => matchesScram(scram, password);
  const checks =
    check === null
      ? (mosquittoCheck(hash) ?? bcryptCheck(hash) ?? goAuthCheck(hash) ?? hexCheck(hash))
      : { check };
  return checks && { hash, scram, groups, ...checks };
}

/** For an invalid hash that looks like bcrypt or PBKDF2, says what is accepted; otherwise null. */
export function hashBounds(hash: string): string | null {
  const cost = Number(/^\$2.\$(\d\d)\$/.exec(hash)?.[1]);
  if (cost > bcryptCostMax)
    return `has the bcrypt cost ${cost}; expected a cost of 4 to ${bcryptCostMax}`;
  if (hash.startsWith('$2'))
    return `expected bcrypt ($2a$, $2b$ or $2y$) with 60 characters and a cost of 4 to ${bcryptCostMax}`;
  if (!/^\$?pbkdf2/i.test(hash)) return null;
  return `expected PBKDF2 with SHA-1 or SHA-2, a salt in base64 or printable ASCII, a key of at least 16 bytes and at most ${pbkdf2IterationsMax} iterations`;
}

function linesOf(text: string): string[] {
  const lines = text.split(/\r\n?|\n/);
  if (lines.at(-1) === '') lines.pop();
  return lines;
}

function partsOf(line: string): [name: string, hash: string] {
  const colon = line.indexOf(':');
  return colon < 0 ? ['', ''] : [line.slice(0, colon).trim(), line.slice(colon + 1).trim()];
}
