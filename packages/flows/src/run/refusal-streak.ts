/**
 * Decides from refusals in a row whether a target or rule is at fault, and not the messages. One bad
 * device among many must not count as that.
 */

/** A streak of this many refusals is long. */
const refusalsMax = 100;
/** This many keys count as many devices. */
const manyKeys = 10;

export class RefusalStreak {
  /** Refused messages since the last accepted one. */
  length = 0;
  /** The number of the newest message that was counted; one that is tried again counts once. */
  #countedUpTo = 0;
  /** Up to `manyKeys` keys of the streak. */
  readonly #refusedKeys = new Set<string>();
  /** Up to `manyKeys` keys that were accepted. */
  readonly #acceptedKeys = new Set<string>();

  refused(key: string, number: number): void {
    if (number <= this.#countedUpTo) return;
    this.#countedUpTo = number;
    this.length += 1;
    if (this.#refusedKeys.size < manyKeys) this.#refusedKeys.add(key);
  }

  accepted(key?: string): void {
    if (key !== undefined && this.#acceptedKeys.size < manyKeys) this.#acceptedKeys.add(key);
    if (this.length === 0) return;
    this.length = 0;
    this.#refusedKeys.clear();
  }

  /** So many messages of so many keys were refused that they cannot all be at fault. */
  get isLong(): boolean {
    if (this.length < refusalsMax) return false;
    if (this.#refusedKeys.size >= manyKeys) return true;
    return (
      this.#acceptedKeys.size < manyKeys &&
      [...this.#acceptedKeys].every(key => this.#refusedKeys.has(key))
    );
  }
}
