/** The token with which a machine joins. It names a machine to ask, and pins the authority. */
import { hash, randomBytes, X509Certificate } from 'node:crypto';
import { type Address, parseAddress } from '../../config/cluster-config.ts';
import { addressText } from './members.ts';

const prefix = 'godwit1.';

export interface JoinToken {
  /** The member port of the machine that issued the token. */
  readonly address: Address;
  /** The result of {@link authorityDigest}. */
  readonly authority: string;
  readonly secret: string;
}

export function newSecret(): string {
  return randomBytes(18).toString('base64url');
}

/** SHA-256 of a certificate in PEM. */
export function authorityDigest(pem: string): string {
  return hash('sha256', new X509Certificate(pem).raw, 'base64url');
}

export function tokenText({ address, authority, secret }: JoinToken): string {
  const where = Buffer.from(addressText(address)).toString('base64url');
  return `${prefix}${where}.${authority}.${secret}`;
}

/**
 * Finds a token in a text, such as the output of `godwit cluster token`.
 * @throws Error if there is no whole token; the message does not repeat the text
 */
export function parseToken(text: string): JoinToken {
  const parts = /godwit1\.([\w-]+)\.([\w-]{43})\.([\w-]{24})(?![\w-])/.exec(text);
  const address = parts && parseAddress(Buffer.from(parts[1], 'base64url').toString());
  if (parts && address) return { address, authority: parts[2], secret: parts[3] };
  throw new Error(
    text.includes(prefix)
      ? 'the token is incomplete or changed; copy the whole line'
      : `this is no token; "godwit cluster token" prints one, which begins with ${prefix}`,
  );
}
