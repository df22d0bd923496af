/**
 * SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802, RFC 7677) for enhanced authentication. The password is
 * never sent, and the client also authenticates the server. There is no channel binding, so TLS
 * must protect the exchange.
 */
import type { AuthMethod, Awaitable } from '@godwit/broker';
import { isThenable, type Random, systemRandom } from '@godwit/runtime';
import {
  hmac,
  type ScramCredential,
  type ScramHash,
  saltBytes,
  scramHashes,
} from './scram-credential.ts';
import { ScramExchange, type ScramUser } from './scram-exchange.ts';

/** The credential of a user, by name in its prepared form (SASLprep); undefined: no such user. */
export type ScramLookup = (username: string) => Awaitable<ScramCredential | undefined>;

export interface ScramOptions {
  /** Source of nonces, and of the secret. */
  readonly random?: Random;
  /**
   * Derives fake salts for unknown users; 32 random bytes by default. Keep it the same across
   * restarts and across servers that share users: a salt that varies reveals that it is fake.
   */
  readonly secret?: Uint8Array;
  /**
   * The iteration count reported for unknown users. Set it to match your credentials. The default
   * is that of {@link ScramCredential}.
   */
  readonly iterations?: number;
}

const secretBytes = 32;
/** Gives a nonce of 24 base64 characters. */
const nonceBytes = 18;

/**
 * The method `SCRAM-SHA-256` or `SCRAM-SHA-512`. A wrong password and an unknown user are both
 * refused with 0x86 at the end of the exchange, a malformed message with 0x87.
 *
 * @example
 * const users = new Map([['ada', await scramCredential('engine', { hash: 'SHA-256' })]]);
 * const method = scramMethod('SHA-256', username => users.get(username));
 * const broker = new Broker({ hooks: { authMethods: [method] } });
 */
export function scramMethod(
  hash: ScramHash,
  lookup: ScramLookup,
  options: ScramOptions = {},
): AuthMethod {
  const { random = systemRandom, iterations = scramHashes[hash].iterations } = options;
  const { secret = random.bytes(secretBytes) } = options;
  const known = (username: string, credential: ScramCredential | undefined): ScramUser => {
    // Always build the fake credential, so that known and unknown users take the same time.
    const nobody = decoyCredential(hash, secret, username, iterations);
    return { credential: credential ?? nobody, isKnown: credential !== undefined };
  };
  const find = (username: string): Awaitable<ScramUser> => {
    const credential = lookup(username);
    return isThenable(credential)
      ? Promise.resolve(credential).then(found => known(username, found))
      : known(username, credential);
  };
  return {
    name: `SCRAM-${hash}`,
    begin() {
      const nonce = Buffer.from(random.bytes(nonceBytes)).toString('base64');
      return new ScramExchange(hash, find, nonce);
    },
  };
}

/** A fake credential for an unknown user: stable for each name, and looks like a real one. */
function decoyCredential(
  hash: ScramHash,
  secret: Uint8Array,
  username: string,
  iterations: number,
): ScramCredential {
  const storedKey = hmac(hash, secret, `key ${username}`);
  const salt = hmac(hash, secret, `salt ${username}`).subarray(0, saltBytes);
  return { salt, iterations, storedKey, serverKey: storedKey };
}
