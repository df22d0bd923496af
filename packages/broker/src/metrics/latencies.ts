/** How long things take in a broker, in seconds; seen often enough to tell, and no more often. */
import { Histogram } from './histogram.ts';

const bounds: readonly number[] = [
  0.000_05, 0.000_1, 0.000_2, 0.000_5, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2,
  5, 10,
];

export class Latencies {
  /**
   * From the first answer or message that a turn of the event loop brings to the moment at which all
   * that it brought has been written: what a message takes that need not wait. One turn in eight.
   */
  readonly delivery: Histogram = new Histogram(bounds);
  /** From accepting a connection to CONNACK with 0x00, to the millisecond. */
  readonly connect: Histogram = new Histogram(bounds);
  /** From handing a message to the storage engine to its being durable. One at a time is looked at. */
  readonly storage: Histogram = new Histogram(bounds);
}
