/** A sliding window of the broker's per-second statistics. */

export class History<Name extends string> {
  readonly #secondsMax: number;
  /** Wall time in seconds. */
  readonly times: number[] = [];
  readonly #series = new Map<Name, (number | null)[]>();

  /** @param secondsMax older samples are discarded */
  constructor(names: readonly Name[], secondsMax: number) {
    this.#secondsMax = secondsMax;
    for (const name of names) this.#series.set(name, []);
  }

  /** One value for each of {@link times}; null where there was nothing to measure. */
  readonly series = (name: Name): readonly (number | null)[] => this.#series.get(name)!;

  /** Appends a sample. A time that is not later than the last one is ignored. */
  add(seconds: number, measured: (name: Name) => number | null): void {
    if (seconds <= (this.times.at(-1) ?? 0)) return;
    this.times.push(seconds);
    for (const [name, series] of this.#series) series.push(measured(name));
    const old = this.times.findIndex(time => time > seconds - this.#secondsMax);
    if (old === 0) return;
    this.times.splice(0, old);
    for (const series of this.#series.values()) series.splice(0, old);
  }
}
