/** Reads the authentication and authorization files, at start and on each reload. */
import { X509Certificate } from 'node:crypto';
import { Acl, parseMosquittoAcl, parseUsers } from '@godwit/auth';
import {
  FileFaultError,
  mosquittoAclParser,
  publicKey,
  SharedParser,
  secretKey,
  userParser,
} from '@godwit/auth/internal';
import { systemClock } from '@godwit/runtime';
import { inTurns, type Steps } from '@godwit/runtime/internal';
import { readTextFile, trimPem, whyUnreadable } from '@godwit/runtime/text-file';
import type { AclConfig, AuthConfig } from '../config.ts';
import { ConfigError } from '../config-error.ts';
import type { Access } from '../live-keys.ts';
import { clientIdRuleIssue } from './client-id-rule.ts';
import { aclOfToml } from './toml-rules.ts';

const aclParser = new SharedParser(aclOfToml);
/** A file that changes without a pause must not put a reload off for ever. */
const parsesMax = 5;

/** Parses the files of users and rules in turns, so that `work` can read them without a stall. */
export async function withParsedFiles<T>(
  { authenticators, acl, listeners = [] }: Access,
  work: () => T | Promise<T>,
): Promise<T> {
  const rules = [
    acl,
    ...listeners.map(one => ({ file: one.aclFile, mosquittoFile: one.mosquittoAclFile })),
  ];
  const files = [
    ...authenticators.map(({ file }) => [file, userParser] as const),
    ...rules.map(({ file }) => [file, aclParser] as const),
    ...rules.map(({ mosquittoFile }) => [mosquittoFile, mosquittoAclParser] as const),
  ];
  const texts = (): (string | undefined)[] => files.map(([file]) => textIfAny(file));
  // The parsers hold their results only weakly.
  const held: unknown[] = [];
  // A file that has changed meanwhile is parsed again, because `work` would do that in one piece.
  for (let left = parsesMax; left > 0; left -= 1) {
    const read = texts();
    for (const [at, [file, parser]] of files.entries()) {
      if (read[at] === undefined) continue;
      const steps: Steps<object> = parser.steps(file!, read[at], () => {});
      // `work` gets the same error, and reports it.
      held[at] = await inTurns(systemClock, steps).catch(error => error);
    }
    if (texts().every((text, at) => text === read[at])) break;
  }
  try {
    return await work();
  } finally {
    held.length = 0;
  }
}

function textIfAny(file: string | undefined): string | undefined {
  try {
    return file === undefined ? undefined : readTextFile(file);
  } catch {
    return undefined;
  }
}

/** @throws ConfigError listing the invalid lines; Error if the file is unreadable */
export function readUsers(file: string, skipsInvalid = false): void {
  explained(() => parseUsers(file, textOf(file), skipsInvalid ? () => {} : undefined));
}

/**
 * One sentence for each line of a Mosquitto file that is skipped, or that may not mean what its
 * author thinks. Empty for a file that cannot be used at all.
 */
export function doubtsAbout(kind: 'passwords' | 'rules', file: string): string[] {
  const doubts: string[] = [];
  const parse = kind === 'passwords' ? parseUsers : parseMosquittoAcl;
  try {
    parse(file, textOf(file), ({ line, message }) => doubts.push(`${file}:${line}: ${message}`));
  } catch {
    // Loading the configuration reports that.
  }
  return doubts;
}

/** The rules; null where there are none. @throws as {@link readUsers} */
export function readAcl({ file, mosquittoFile, store }: AclConfig): Acl | null {
  if (mosquittoFile !== undefined) {
    return explained(() => parseMosquittoAcl(mosquittoFile, textOf(mosquittoFile)));
  }
  if (file !== undefined) return aclParser.parse(file, textOf(file));
  return store ? new Acl({ stages: [[]], source: store === 'users' ? 'store' : undefined }) : null;
}

/** Like {@link readAcl}. @throws ConfigError also for a rule with `%c` that needs `auth.clientIds` */
export function checkedAcl(config: AclConfig, auth: AuthConfig): Acl | null {
  const acl = readAcl(config);
  const issue = acl && !config.mosquittoFile && clientIdRuleIssue(acl.rules, auth);
  if (issue) throw new ConfigError([issue]);
  return acl;
}

/** A file cannot be read or used. The message is worded to follow a configuration key. */
export class UnusableFileError extends Error {}

/** @throws UnusableFileError */
export function textOf(file: string): string {
  try {
    return readTextFile(file);
  } catch (error) {
    throw new UnusableFileError(`is ${JSON.stringify(file)}, which ${whyUnreadable(error)}`, {
      cause: error,
    });
  }
}

/** Reads CA certificates in PEM. @throws as {@link textOf} */
export function authoritiesOf(file: string): string {
  const pem = trimPem(textOf(file));
  try {
    return new X509Certificate(pem) && pem;
  } catch {
    throw new UnusableFileError(`is ${JSON.stringify(file)}, which is not a PEM certificate`);
  }
}

/** Reads a password or token, without trailing newlines. @throws as {@link textOf} */
export function secretOf(file: string): string {
  return textOf(file).replace(/[\r\n]+$/, '');
}

/** @throws Error whose message is meant to follow the name of a configuration key */
export function checkJwtKey(kind: 'secret' | 'public', file: string): void {
  const text = textOf(file);
  try {
    if (kind === 'secret') secretKey(file, text);
    else publicKey(file, text);
  } catch (error) {
    throw new Error(`cannot be used: ${(error as Error).message}`);
  }
}

function explained<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof FileFaultError)) throw error;
    const { file, faults } = error;
    throw new ConfigError(
      faults.map(({ line, message }) => ({ place: `${file}:${line}`, message })),
    );
  }
}
