/**
 * SCRAM credentials in password files, in PostgreSQL's notation:
 * `SCRAM-SHA-256$600000:salt$StoredKey:ServerKey`. They can also verify a plain password.
 */

import { timingSafeEqual } from 'node:crypto';
import {
  type ScramCredential,
  type ScramCredentialOptions,
  type ScramHash,
  scramCredential,
  scramHashes,
} from '../scram/scram-credential.ts';
import { passwordText } from './password-text.ts';

export interface StoredScram {
  readonly hash: ScramHash;
  readonly credential: ScramCredential;
}

const base64 = '([A-Za-z0-9+/]+={0,2})';
const form = new RegExp(`^SCRAM-(SHA-256|SHA-512)\\$(\\d{4,8}):${base64}\\$${base64}:${base64}$`);
const iterationsMax = 10_000_000;

/** @throws RangeError for a password that SCRAM does not take */
export async function scramHash(
  password: string,
  options: ScramCredentialOptions,
): Promise<string> {
  const { salt, iterations, storedKey, serverKey } = await scramCredential(password, options);
  const [salt64, stored64, server64] = [salt, storedKey, serverKey].map(bytes =>
    Buffer.from(bytes).toString('base64'),
  );
  return `SCRAM-${options.hash}$${iterations}:${salt64}$${stored64}:${server64}`;
}

/** Parses a stored credential; null if it is invalid or too costly. */
export function storedScram(text: string): StoredScram | null {
  const [, name, count, ...parts] = form.exec(text) ?? [];
  if (name === undefined) return null;
  const hash = name as ScramHash;
  const iterations = Number(count);
  const [salt, storedKey, serverKey] = parts.map(part => Buffer.from(part, 'base64'));
  const { bytes } = scramHashes[hash];
  if (iterations < 4096 || iterations > iterationsMax) return null;
  if (storedKey.length !== bytes || serverKey.length !== bytes) return null;
  return { hash, credential: { salt, iterations, storedKey, serverKey } };
}

/** Whether a plain password matches the credential. */
export async function matchesScram(
  { hash, credential }: StoredScram,
  password: Uint8Array,
): Promise<boolean> {
  const { salt, iterations, storedKey } = credential;
  const text = passwordText(password);
  if (text === undefined) return false;
  try {
    const made = await scramCredential(text, { hash, salt, iterations });
    return timingSafeEqual(made.storedKey, storedKey);
  } catch (error) {
    // SCRAM does not allow such a password, so it cannot match.
    if (error instanceof RangeError) return false;
    throw error;
  }
}
