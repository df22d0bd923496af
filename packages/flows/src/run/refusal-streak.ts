/**
 * Decides from refusals in a row whether the target is at fault, and not the messages. The flow must
 * then pause before its dead letters overflow. One bad device among many must not pause it.
 */

/** A streak of this many refusals is long. */
const refusalsMax = 100;
/** A streak of several dead letters with this total size is large: a quarter of their room. */
const bytesMax = 2 * 1024 * 1024;
/** The estimated size of a dead letter without its packet. */
const letterBytes = 256;
/** This many keys count as many devices. */
const manyKeys = 10;

export class RefusalStreak {
  /** Refusals since the target last accepted a message. */
  length = 0;
  #bytes = 0;
  /** Up to `manyKeys` keys of the streak. */
  readonly #refusedKeys = new Set<string>();
  /** Up to `manyKeys` keys that the target has accepted. */
  readonly #acceptedKeys = new Set<string>();

  refused(key: string, packetBytes: number): void {
    this.length += 1;
    this.#bytes += letterBytes + packetBytes;
    if (this.#refusedKeys.size < manyKeys) this.#refusedKeys.add(key);
  }

  accepted(key: string): void {
    if (this.#acceptedKeys.size < manyKeys) this.#acceptedKeys.add(key);
    if (this.length === 0) return;
    this.length = 0;
    this.#bytes = 0;
    this.#refusedKeys.clear();
  }

  get blamesTarget(): boolean {
    const isLarge = this.length > 1 && this.#bytes >= bytesMax;
    if (!isLarge && this.length < refusalsMax) return false;
    if (this.#refusedKeys.size >= manyKeys) return true;
    if (this.#acceptedKeys.size >= manyKeys) return false;
    // A flow with few keys cannot wait for a silent key to be refused too.
    return isLarge || [...this.#acceptedKeys].every(key => this.#refusedKeys.has(key));
  }
}
