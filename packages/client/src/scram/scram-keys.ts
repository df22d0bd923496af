/** The cryptography of SCRAM (RFC 5802, section 3). It uses Web Crypto, so it runs in browsers. */

export type ScramHash = 'SHA-256' | 'SHA-512';

type Bytes = Uint8Array<ArrayBuffer>;

/** The keys derived from a password and salt. Like the password, they are enough to log in. */
export interface ScramKeys {
  readonly clientKey: Bytes;
  readonly storedKey: Bytes;
  readonly serverKey: Bytes;
}

const hashBits = { 'SHA-256': 256, 'SHA-512': 512 } as const;
const utf8 = new TextEncoder();

/** Derives the keys. The time grows with `iterations`, which the server chooses. */
export async function scramKeys(
  hash: ScramHash,
  password: string,
  salt: Bytes,
  iterations: number,
): Promise<ScramKeys> {
  const subtle: typeof crypto.subtle | undefined = crypto.subtle;
  if (subtle === undefined) throw new Error('Web Crypto is missing; serve the page over https');
  const secret = await subtle.importKey('raw', utf8.encode(password), 'PBKDF2', false, [
    'deriveBits',
  ]);
  const derivation = { name: 'PBKDF2', hash, salt, iterations };
  const salted = new Uint8Array(await subtle.deriveBits(derivation, secret, hashBits[hash]));
  const clientKey = await hmac(hash, salted, 'Client Key');
  return {
    clientKey,
    storedKey: new Uint8Array(await subtle.digest(hash, clientKey)),
    serverKey: await hmac(hash, salted, 'Server Key'),
  };
}

/** `HMAC(key, text)` */
export async function hmac(hash: ScramHash, key: Bytes, text: string): Promise<Bytes> {
  const algorithm = { name: 'HMAC', hash };
  const imported = await crypto.subtle.importKey('raw', key, algorithm, false, ['sign']);
  return new Uint8Array(await crypto.subtle.sign('HMAC', imported, utf8.encode(text)));
}

/** Compares bytes in constant time. */
export function isEqual(one: Bytes, other: Bytes): boolean {
  let difference = one.length ^ other.length;
  one.forEach((byte, at) => {
    difference |= byte ^ (other[at] ?? 0);
  });
  return difference === 0;
}
