/** Looks for records that one replica of a log has lost, at a bounded rate. */
import { type Clock, sleep } from '@godwit/runtime';
import type { ClusterLog } from './cluster-logs.ts';

const BYTES_PER_MS = 16 * 1024;
/** Each record counts for at least this much, which allows 16,000 records a second. */
const RECORD_BYTES_MIN = 1024;

/** The records that a log needs: all from `first` to `last`. */
export interface RecordRange {
  readonly first: number;
  readonly last: number;
}

export interface Hole {
  /** The first record that the replica lacks. */
  readonly record: number;
  /** The replica has no later record, so it may just be behind. */
  readonly isAtEnd: boolean;
}

/** Resolves with the first hole in the range, or with null if the replica has all of it. */
export async function scanReplica(
  log: ClusterLog,
  server: string,
  { first, last }: RecordRange,
  clock: Clock,
  signal: AbortSignal,
): Promise<Hole | null> {
  let record = first;
  for await (const { numbers, bytes } of log.scan(server, first)) {
    for (const number of numbers) {
      if (number !== record) return { record, isAtEnd: false };
      if (number === last) return null;
      record += 1;
    }
    await sleep(clock, Math.max(bytes, numbers.length * RECORD_BYTES_MIN) / BYTES_PER_MS, signal);
    signal.throwIfAborted();
  }
  return { record, isAtEnd: true };
}
