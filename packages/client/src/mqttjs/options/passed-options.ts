/**
 * Follows the options object that a program passed to `connect`, because programs write a new token
 * into it. The client works on its own copy, which gets the changes before each attempt.
 */
import { givenOptions } from './options.ts';

type Values = Record<string, unknown>;

/** The values that each options object had when it last made a client. */
const valuesAtConnect: WeakMap<object, Values> = new WeakMap();

export class PassedOptions {
  readonly #passed: object;
  #atConnect: Values;
  /** The values that the client has already taken, or that were meant for another client. */
  #seen: Values;

  constructor(passed: object) {
    this.#passed = passed;
    this.#atConnect = { ...passed };
    this.#seen = this.#atConnect;
    valuesAtConnect.set(passed, this.#atConnect);
  }

  /** The options that the program has set since the last call. */
  takeChanges(): Values {
    // A program may change one object to make several clients, each with an id of its own.
    const latest = valuesAtConnect.get(this.#passed)!;
    const seen = latest === this.#atConnect ? this.#seen : latest;
    this.#atConnect = latest;
    this.#seen = { ...this.#passed };
    const entries = Object.entries(givenOptions(this.#seen));
    return Object.fromEntries(entries.filter(([name, value]) => !Object.is(value, seen[name])));
  }
}
