/** The limits of the local engine and their defaults. */

import { BATCH_BYTES_MAX } from './log/log-writer.ts';
import { SEGMENT_BYTES_MIN } from './log/segment-sizes.ts';

const MIB = 1024 * 1024;

/**
 * Bounds in bytes. Each stored item counts with its bytes, its key and a fixed part. At a bound
 * the accept log refuses offers and tables reject with `full`. On the disk the logs may take twice
 * as much, and three segments each.
 */
export interface LocalLimits {
  /** Total size of the entries that have a holder. */
  readonly acceptBytesMax: number;
  /** Size of the largest accept log entry; must be below `acceptBytesMax`. */
  readonly entryBytesMax: number;
  /** All session records together. */
  readonly sessionBytesMax: number;
  /** All subscriptions together. */
  readonly subscriptionBytesMax: number;
  /** All retained messages together. */
  readonly retainedBytesMax: number;
  /** All wills together. */
  readonly willBytesMax: number;
  /** All bans together. */
  readonly banBytesMax: number;
  /** All users together. */
  readonly userBytesMax: number;
  /** Size of the cache of recently written and read data. */
  readonly cacheBytesMax: number;
  /** Upper bound on the size of a file of a log, 4 KiB to 1 GiB; a longer record gets a longer file. */
  readonly segmentBytes: number;
  /** The files grow and shrink in steps of this size, from 4 KiB. Simulations make it small. */
  readonly segmentBytesMin?: number;
  /** A batch of entries closes at this size, at most the default. Simulations make it small. */
  readonly batchBytesMax?: number;
}

/** Defaults for omitted limits. */
export const defaultLocalLimits: Required<LocalLimits> = {
  acceptBytesMax: 8192 * MIB,
  // The largest MQTT packet (256 MiB), plus room for the broker's metadata.
  entryBytesMax: 288 * MIB,
  sessionBytesMax: 256 * MIB,
  subscriptionBytesMax: 1024 * MIB,
  retainedBytesMax: 1024 * MIB,
  // A will is accepted before it is stored, so a bound here would lose it. The broker bounds wills.
  willBytesMax: Number.MAX_SAFE_INTEGER,
  banBytesMax: 64 * MIB,
  userBytesMax: 512 * MIB,
  cacheBytesMax: 64 * MIB,
  segmentBytes: 64 * MIB,
  segmentBytesMin: SEGMENT_BYTES_MIN,
  batchBytesMax: BATCH_BYTES_MAX,
};

/** Fills in the default limits. Throws RangeError if the result is invalid. */
export function completeLimits(given: Partial<LocalLimits>): Required<LocalLimits> {
  const limits = { ...defaultLocalLimits, ...given };
  const { acceptBytesMax, entryBytesMax, segmentBytes } = limits;
  for (const [name, value] of Object.entries(limits)) {
    if (!Number.isSafeInteger(value) || value < 0) {
      throw new RangeError(`${name} is ${value}, must be a number of bytes`);
    }
  }
  if (segmentBytes < 4096 || segmentBytes > 1024 * MIB) {
    throw new RangeError(`segmentBytes is ${segmentBytes}, must be 4 KiB to 1 GiB`);
  }
  if (limits.segmentBytesMin < 4096 || limits.batchBytesMax > BATCH_BYTES_MAX) {
    throw new RangeError(
      `segmentBytesMin is below 4 KiB, or batchBytesMax above ${BATCH_BYTES_MAX}`,
    );
  }
  if (entryBytesMax > 1024 * MIB) {
    throw new RangeError(`entryBytesMax is ${entryBytesMax}, must be at most 1 GiB`);
  }
  if (entryBytesMax + 128 > acceptBytesMax) {
    throw new RangeError(
      `entryBytesMax ${entryBytesMax} must be 128 below acceptBytesMax ${acceptBytesMax}`,
    );
  }
  return limits;
}
