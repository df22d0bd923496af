/**
 * Checks a password against hashes. A right password with a fast hash is accepted at once. All other
 * logins wait for their turn, so the wait does not tell a wrong password from an unknown name.
 */

import { createHmac } from 'node:crypto';
import type { Awaitable } from '@godwit/broker';
import { BoundedMap } from '@godwit/runtime/internal';
import type { Gate, GateAttempt } from '../chain/gate.ts';
import type { User } from './user-file.ts';

/** Upper bound on the kept results of password checks. At the limit, the oldest is evicted. */
const keptMax = 10_000;

export class PasswordChecker {
  readonly #gate: Gate;
  readonly #secret: Uint8Array;
  /** Digests of the successful checks whose clients had stopped waiting. Each serves one retry. */
  readonly #kept = new BoundedMap<string, true>(keptMax);

  /** @param secret random bytes that key the digests */
  constructor(gate: Gate, secret: Uint8Array) {
    this.#gate = gate;
    this.#secret = secret;
  }

  /**
   * The first of `hashes` that the password matches.
   * @param from the client's address or network
   * @throws GateFullError
   */
  match(
    hashes: readonly User[],
    password: Uint8Array,
    from: string,
    attempt?: GateAttempt,
  ): Awaitable<User | undefined> {
    // With the address in the digest, nobody elsewhere can use a kept result to guess faster.
    const digestOf = ({ hash }: User): string =>
      createHmac('sha256', this.#secret)
        .update(`${hash} ${from} `)
        .update(password)
        .digest('base64');
    const takeKept = (one: User): boolean =>
      this.#kept.size > 0 && this.#kept.delete(digestOf(one));
    const checkInTurn = async (): Promise<User | undefined> => {
      for (const one of hashes) {
        if (one.checkNow || !(takeKept(one) || (await one.check(password)))) continue;
        if (attempt?.isAbandoned()) this.#keep(digestOf(one));
        return one;
      }
      return undefined;
    };
    const found = hashes.find(one => one.checkNow?.(password) ?? takeKept(one));
    return found ?? this.#gate.run(checkInTurn, from, attempt);
  }

  /** Takes as long as {@link match} does for a wrong password. */
  async pretend(
    decoy: User,
    password: Uint8Array,
    from: string,
    attempt?: GateAttempt,
  ): Promise<void> {
    await this.#gate.run(() => decoy.check(password), from, attempt);
  }

  #keep(digest: string): void {
    this.#kept.set(digest, true);
  }
}
