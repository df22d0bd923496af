/**
 * Tracks which routes may be stale, so that a new subscription invalidates only the topics it can
 * match. It counts changes by a hash of each filter's prefix before the first wildcard, and keeps
 * no filters.
 */

const slash = 0x2f;
const plus = 0x2b;
const numberSign = 0x23;
const offsetBasis = 0x811c9dc5;
/** There are 2 ** placeBits counters. More counters make collisions rarer. */
const placeBits = 12;

export class FilterChanges {
  /** Float64, so that no counter wraps around. */
  readonly #counts: Float64Array;

  constructor() {
    this.#counts = new Float64Array(1 << placeBits);
  }

  /** Counts a change to the subscriptions of a valid filter without `$share/name/`. */
  note(filter: string): void {
    this.#counts[placeOf(filter)] += 1;
  }

  /**
   * A sum that grows with each change of a filter that matches the topic, and rarely otherwise.
   * @param places the result of {@link placesOf} for the topic
   */
  countOf(places: readonly number[]): number {
    const counts = this.#counts;
    let count = 0;
    for (let i = 0; i < places.length; i += 1) count += counts[places[i]];
    return count;
  }
}

/**
 * The counters of all filters that can match `topic`: one for each prefix of whole levels,
 * including the empty prefix, and one for the exact topic. That is the number of levels plus two.
 */
export function placesOf(topic: string): readonly number[] {
  const places = [place(offsetBasis)];
  let hash = offsetBasis;
  for (let i = 0; i < topic.length; i += 1) {
    const code = topic.charCodeAt(i);
    if (code === slash) places.push(place(hash));
    hash = Math.imul(hash ^ code, 0x01000193);
  }
  places.push(place(hash), place(~hash));
  return places;
}

function placeOf(filter: string): number {
  let hash = offsetBasis;
  let beforeLevel = offsetBasis;
  for (let i = 0; i < filter.length; i += 1) {
    const code = filter.charCodeAt(i);
    // In a valid filter, a wildcard fills its whole level.
    if (code === plus || code === numberSign) return place(beforeLevel);
    if (code === slash) beforeLevel = hash;
    hash = Math.imul(hash ^ code, 0x01000193);
  }
  return place(~hash);
}

function place(hash: number): number {
  return Math.imul(hash ^ (hash >>> 15), 0x2c1b3c6d) >>> (32 - placeBits);
}
