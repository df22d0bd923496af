/** The numbers of a topic's latest messages, as a series for each field. */

const messagesMax = 3_600;
const fieldsMax = 200;

export class NumberHistory {
  /** Wall time in seconds, ascending. */
  readonly times: number[] = [];
  readonly #series = new Map<string, (number | null)[]>();

  /** The paths of the fields, in the order in which they first appeared. */
  get fields(): readonly string[] {
    return [...this.#series.keys()];
  }

  /** One value for each of {@link times}; null where the message lacked the field. */
  readonly series = (path: string): readonly (number | null)[] =>
    this.#series.get(path) ?? this.times.map(() => null);

  add(atMs: number, numbers: ReadonlyMap<string, number>): void {
    if (numbers.size === 0) return;
    for (const path of numbers.keys()) {
      if (this.#series.has(path) || this.#series.size >= fieldsMax) continue;
      this.#series.set(path, [...this.series(path)]);
    }
    // Messages of one millisecond each need their own time.
    this.times.push(Math.max(atMs / 1000, (this.times.at(-1) ?? 0) + 0.0001));
    for (const [path, series] of this.#series) series.push(numbers.get(path) ?? null);
    if (this.times.length <= messagesMax) return;
    for (const series of [this.times, ...this.#series.values()]) series.shift();
  }
}
