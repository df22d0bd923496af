/**
 * SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802, RFC 7677) for the option `auth`. The password is never
 * sent, and the server must prove that it knows it. There is no channel binding, so use TLS to
 * protect the exchange.
 */
import { saslPrep } from '@godwit/protocol';
import { type Random, systemRandom } from '@godwit/runtime';
import { type EnhancedAuth, enhancedAuth } from './auth/enhanced-auth.ts';
import { ScramExchange } from './scram/scram-exchange.ts';
import { type ScramHash, type ScramKeys, scramKeys } from './scram/scram-keys.ts';
import { warnOfUnknownNames } from './unknown-names.ts';

export interface ScramOptions {
  /**
   * Upper bound on the hash iterations that a server may demand, since they could take hours. 4,096
   * to 2^31-1. Default: 2,000,000, which takes a few seconds.
   */
  readonly iterationsMax?: number;
  /** Source of nonces; the system's by default. */
  readonly random?: Random;
}

const iterationsMaxDefault = 2_000_000;
/** Random bytes per nonce: 24 characters of base64. */
const nonceBytes = 18;

/**
 * The method `SCRAM-SHA-256`. In a page, Web Crypto needs a secure context (https or localhost).
 *
 * ```ts
 * await connect('mqtts://broker.example', { auth: scramSha256('ada', 'engine') });
 * ```
 * @throws RangeError for an empty name or password, forbidden characters, or an invalid option
 */
export function scramSha256(
  username: string,
  password: string,
  options: ScramOptions = {},
): EnhancedAuth {
  return scram('SHA-256', username, password, options);
}

/** The method `SCRAM-SHA-512`. See {@link scramSha256}. */
export function scramSha512(
  username: string,
  password: string,
  options: ScramOptions = {},
): EnhancedAuth {
  return scram('SHA-512', username, password, options);
}

function scram(
  hash: ScramHash,
  username: string,
  password: string,
  options: ScramOptions,
): EnhancedAuth {
  warnOfUnknownNames('SCRAM', options, ['iterationsMax', 'random']);
  const { iterationsMax = iterationsMaxDefault, random = systemRandom } = options;
  const name = prepared('username', username);
  const secret = prepared('password', password);
  if (!Number.isInteger(iterationsMax) || iterationsMax < 4_096 || iterationsMax >= 2 ** 31) {
    throw new RangeError(`iterationsMax is ${iterationsMax}; expected 4096 to 2^31-1`);
  }
  if (typeof crypto === 'undefined')
    throw new TypeError(
      'SCRAM needs Web Crypto, which this platform lacks; add a polyfill for the global crypto',
    );
  // A server keeps its salt, so a reconnect can reuse the derived keys.
  let last: { of: string; keys: Promise<ScramKeys> } | undefined;
  return enhancedAuth({
    method: `SCRAM-${hash}`,
    begin: () =>
      new ScramExchange({
        hash,
        username: name,
        nonce: btoa(String.fromCharCode(...random.bytes(nonceBytes))),
        iterationsMax,
        keys: (salt, iterations) => {
          const of = `${iterations} ${salt.join()}`;
          if (last?.of !== of) last = { of, keys: scramKeys(hash, secret, salt, iterations) };
          return last.keys;
        },
      }),
  });
}

function prepared(what: string, text: string): string {
  const result = saslPrep(text);
  if (result === null) throw new RangeError(`the ${what} is empty or has control characters`);
  return result;
}
