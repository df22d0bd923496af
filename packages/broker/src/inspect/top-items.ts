/** Finds the first items of a sort order without keeping or sorting all items. */

/** A list shorter than this is not worth trimming. */
const keptMin = 1_000;

export class TopItems<T> {
  readonly #countMax: number;
  /** Null keeps the order of insertion. */
  readonly #compare: ((a: readonly [T, Key], b: readonly [T, Key]) => number) | null;
  readonly #keyOf: (item: T) => Key;
  #found: (readonly [T, Key])[];

  /** @param keyOf returns an item's sort key, once per item; null keeps the order of insertion */
  constructor(keyOf: ((item: T) => Key) | null, isDescending: boolean, countMax: number) {
    const sign = isDescending ? -1 : 1;
    this.#countMax = countMax;
    this.#keyOf = keyOf ?? (() => 0);
    this.#compare = keyOf === null ? null : (a, b) => sign * compared(a[1], b[1]);
    this.#found = [];
  }

  add(item: T): void {
    const found = this.#found;
    if (this.#compare === null) {
      if (found.length < this.#countMax) found.push([item, 0]);
      return;
    }
    found.push([item, this.#keyOf(item)]);
    if (found.length >= 2 * Math.max(this.#countMax, keptMin)) this.#cut();
  }

  items(): readonly T[] {
    this.#cut();
    return this.#found.map(([item]) => item);
  }

  #cut(): void {
    if (this.#compare !== null) this.#found.sort(this.#compare);
    this.#found.length = Math.min(this.#found.length, this.#countMax);
  }
}

type Key = string | number;

function compared(a: Key, b: Key): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
