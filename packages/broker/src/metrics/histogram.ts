/** A histogram with fixed buckets, for Prometheus. */

export class Histogram {
  /** Upper bounds of the buckets, ascending. Larger values count only in `count` and `sum`. */
  readonly bounds: readonly number[];
  /** Observations per bucket; not cumulative. */
  readonly counts: number[];
  count: number;
  sum: number;

  constructor(bounds: readonly number[]) {
    this.bounds = bounds;
    this.counts = bounds.map(() => 0);
    this.count = 0;
    this.sum = 0;
  }

  observe(value: number): void {
    const at = this.bounds.findIndex(bound => value <= bound);
    if (at >= 0) this.counts[at] += 1;
    this.count += 1;
    this.sum += value;
  }
}
