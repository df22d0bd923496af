/** The counters that all clients of a run share. */
import { LatencyHistogram } from '../measure/latency-histogram.ts';

export class RunCounters {
  /** Messages written. */
  sent: number;
  /** Messages that arrived, of this run. */
  received: number;
  /** Bytes of their payloads. */
  receivedBytes: number;
  /** Received messages without duplicates. */
  unique: number;
  /** Came again. */
  duplicates: number;
  /** Came after one that was sent later. */
  reordered: number;
  /** Not of this run. */
  foreign: number;
  /** QoS 1 and 2: answered for good. */
  acknowledged: number;
  /** Acknowledgements with a failure reason code. */
  refused: number;
  /** Messages whose credit was given back after a second without a delivery. */
  givenUp: number;
  /** Connections that ended before the run did. */
  closed: number;
  /** Since the last sample was taken. */
  readonly interval: LatencyHistogram;

  constructor() {
    this.sent = 0;
    this.received = 0;
    this.receivedBytes = 0;
    this.unique = 0;
    this.duplicates = 0;
    this.reordered = 0;
    this.foreign = 0;
    this.acknowledged = 0;
    this.refused = 0;
    this.givenUp = 0;
    this.closed = 0;
    this.interval = new LatencyHistogram();
  }
}
