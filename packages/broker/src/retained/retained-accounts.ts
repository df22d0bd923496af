/**
 * How much of what is retained each publisher has. Who has much does not get the last of the room, so
 * that others always find some. A publisher is known by a number that fits beside each message: two may
 * have the same one, which neither notices as long as both have little.
 */

/** Account without a quota: the embedding program, and messages stored without an account. */
export const uncounted = 0;

const accounts = 1 << 14;
/** A publisher may have so many times what is left for all: nine tenths when it is alone. */
const timesLeft = 9;

export class RetainedAccounts {
  #hashSeed: number;
  /** By account. */
  readonly #messages: Uint32Array;
  readonly #bytes: Float64Array;
  /** The publisher that was asked for last: mostly it is the next message's, too. */
  #name: string;
  #account: number;

  /** @param hashSeed random, so that nobody can choose whose number theirs is */
  constructor(hashSeed: number) {
    this.#hashSeed = hashSeed;
    this.#messages = new Uint32Array(accounts);
    this.#bytes = new Float64Array(accounts);
    this.#name = '';
    this.#account = uncounted;
  }

  /** The hash seed. It is stored, so that a publisher keeps its number over a restart. */
  get seed(): number {
    return this.#hashSeed;
  }

  set seed(seed: number) {
    this.#hashSeed = seed;
    this.#name = '';
    this.#account = uncounted;
  }

  /** The number of the publisher `name`: 1 to 16,383; {@link uncounted} for ''. */
  of(name: string): number {
    if (name === this.#name) return this.#account;
    let hash = this.#hashSeed;
    for (let i = 0; i < name.length; i += 1) {
      hash = Math.imul(hash ^ name.charCodeAt(i), 0x01000193);
      hash ^= hash >>> 15;
    }
    this.#name = name;
    this.#account = name === '' ? uncounted : 1 + ((hash >>> 0) % (accounts - 1));
    return this.#account;
  }

  /** Counts messages and their bytes, or with numbers below 0 that they are gone. */
  add(account: number, messages: number, bytes: number): void {
    this.#messages[account] += messages;
    this.#bytes[account] += bytes;
  }

  /** Whether one more message may be the publisher's while so many more fit in all. */
  mayAdd(account: number, messagesLeft: number): boolean {
    return account === uncounted || this.#messages[account] < timesLeft * messagesLeft;
  }

  /** Whether its messages may grow while so many bytes more fit in all. */
  mayGrow(account: number, bytesLeft: number): boolean {
    return account === uncounted || this.#bytes[account] < timesLeft * bytesLeft;
  }
}
