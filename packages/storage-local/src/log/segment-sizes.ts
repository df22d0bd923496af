/**
 * Chooses the size of a log's next segment. It follows the live data and the traffic, so a small
 * broker has small files, and a busy one seldom begins a new file.
 */

const MIB = 1024 * 1024;

/** Segments have whole multiples of this size, unless the disk is full or their upper bound is lower. */
export const SEGMENT_BYTES_MIN: number = MIB;

/**
 * Upper bound on the first two segments of a run. The start waits until the first is filled with zeros,
 * and data counts as live until its owner has loaded and released it.
 */
const FIRST_BYTES_MAX = 8 * MIB;

/** A segment is twice as large as the traffic of about this long. */
const RECENT_MS = 4000;

export class SegmentSizes {
  readonly #bytesMin: number;
  readonly #bytesMax: number;
  readonly #liveBytes: () => number;
  /** The bytes that were written in about the last `RECENT_MS`. */
  #recentBytes = 0;
  /** The monotonic time at which the current segment began; null before the first one of this run. */
  #begunAtMs: number | null = null;

  constructor(bytesMax: number, liveBytes: () => number, bytesMin: number = SEGMENT_BYTES_MIN) {
    this.#bytesMin = bytesMin;
    this.#bytesMax = bytesMax;
    this.#liveBytes = liveBytes;
  }

  /** The least size. A segment's reserve for removals then grows with what there is to remove. */
  get forData(): number {
    const bytes = this.#bounded(this.#liveBytes());
    return this.#recentBytes === 0 ? Math.min(FIRST_BYTES_MAX, bytes) : bytes;
  }

  /** The size to take if the disk has room for it. */
  get wanted(): number {
    return Math.max(this.forData, this.#bounded(2 * this.#recentBytes));
  }

  /** Notes that a segment begins, after `writtenBytes` in the one before. */
  begin(nowMs: number, writtenBytes: number): void {
    if (this.#begunAtMs !== null) {
      const periods = (nowMs - this.#begunAtMs) / RECENT_MS;
      const earlierBytes = this.#recentBytes * Math.max(0, 1 - periods);
      this.#recentBytes = earlierBytes + writtenBytes / Math.max(1, periods);
    }
    this.#begunAtMs = nowMs;
  }

  #bounded(bytes: number): number {
    const units = Math.max(1, Math.round(bytes / this.#bytesMin));
    return Math.min(this.#bytesMax, units * this.#bytesMin);
  }
}
