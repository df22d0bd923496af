/** Reads the authentication and authorization files, at start and on each reload. */
import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { Acl, type LineFault } from '@godwit/auth';
import {
  FileFaultError,
  mosquittoAclParser,
  publicKey,
  SharedParser,
  secretKey,
  userParser,
} from '@godwit/auth/internal';
import { systemClock } from '@godwit/runtime';
import { inTurns } from '@godwit/runtime/internal';
import { decodeText, readTextFile, trimPem, whyUnreadable } from '@godwit/runtime/text-file';
import type { AclConfig, AuthConfig } from '../config.ts';
import { ConfigError } from '../config-error.ts';
import { clientIdRuleIssue } from './client-id-rule.ts';
import { aclOfToml } from './toml-rules.ts';

const aclParser = new SharedParser(aclOfToml);

/** @throws ConfigError listing the invalid lines; UnusableFileError */
export async function readUsers(file: string, skipsInvalid = false): Promise<void> {
  await parsed(userParser, file, skipsInvalid ? () => {} : undefined);
}

/**
 * One sentence for each line of a Mosquitto file that is skipped, or that may not mean what its
 * author thinks. Empty for a file that cannot be used at all.
 */
export async function doubtsAbout(kind: 'passwords' | 'rules', file: string): Promise<string[]> {
  const doubts: string[] = [];
  const parser = kind === 'passwords' ? userParser : mosquittoAclParser;
  try {
    await parsed<object>(parser, file, ({ line, message }) =>
      doubts.push(`${file}:${line}: ${message}`),
    );
  } catch {
    // Loading the configuration reports that.
  }
  return doubts;
}

/** The rules; null where there are none. @throws as {@link readUsers} */
export async function readAcl({ file, mosquittoFile, store }: AclConfig): Promise<Acl | null> {
  if (mosquittoFile !== undefined) return await parsed(mosquittoAclParser, mosquittoFile, () => {});
  if (file !== undefined) return await parsed(aclParser, file);
  return store ? new Acl({ stages: [[]], source: store === 'users' ? 'store' : undefined }) : null;
}

/** Like {@link readAcl}. @throws ConfigError also for a rule with `%c` that needs `auth.clientIds` */
export async function checkedAcl(config: AclConfig, auth: AuthConfig): Promise<Acl | null> {
  const acl = await readAcl(config);
  const issue = acl && !config.mosquittoFile && clientIdRuleIssue(acl.rules, auth);
  if (issue) throw new ConfigError([issue]);
  return acl;
}

/** Reads a file once and parses that text in turns, so that a large file holds up no client. */
async function parsed<T extends object>(
  parser: Pick<SharedParser<T>, 'steps'>,
  file: string,
  onDoubt?: (doubt: LineFault) => void,
): Promise<T> {
  const text = await readFile(file)
    .then(decodeText)
    .catch(error => Promise.reject(unreadable(file, error)));
  try {
    return await inTurns(systemClock, parser.steps(file, text, onDoubt));
  } catch (error) {
    if (!(error instanceof FileFaultError)) throw error;
    throw new ConfigError(
      error.faults.map(({ line, message }) => ({ place: `${file}:${line}`, message })),
    );
  }
}

/** A file cannot be read or used. The message is worded to follow a configuration key. */
export class UnusableFileError extends Error {}

/** @throws UnusableFileError */
export function textOf(file: string): string {
  try {
    return readTextFile(file);
  } catch (error) {
    throw unreadable(file, error);
  }
}

function unreadable(file: string, cause: unknown): UnusableFileError {
  const message = `is ${JSON.stringify(file)}, which ${whyUnreadable(cause)}`;
  return new UnusableFileError(message, { cause });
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
