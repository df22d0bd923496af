/** The broker's latency histograms, in seconds. Frequent events are sampled. */
import { Histogram } from './histogram.ts';

const bounds: readonly number[] = [
  0.000_05, 0.000_1, 0.000_2, 0.000_5, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2,
  5, 10,
];

export class Latencies {
  /**
   * Time from the first output of an event loop turn until all its output is written. This is the
   * latency of a message that is not queued. One turn in eight is sampled.
   */
  readonly delivery: Histogram = new Histogram(bounds);
  /** Time from accepting a connection to a CONNACK with 0x00, accurate to a millisecond. */
  readonly connect: Histogram = new Histogram(bounds);
  /** Time for a stored message to become durable. One message at a time is sampled. */
  readonly storage: Histogram = new Histogram(bounds);
}
