/** A periodic measurement during a run. */

export interface Sample {
  /** End of the interval, since the run began. */
  readonly atMs: number;
  /** Whether warm-up is over. */
  readonly isMeasured: boolean;
  /** Per second: messages, or connections made. */
  readonly sentRate: number;
  readonly receivedRate: number;
  readonly p50Us: number;
  readonly p99Us: number;
  /** The server's current memory and processor load, if its pid was given. */
  readonly rssBytes?: number;
  readonly serverCores?: number;
}
