/**
 * Limits the total memory of incomplete CONNECTs, whose senders are not authenticated yet. At the
 * limit the oldest connection is closed, because an honest client finishes quickly.
 */
import type { Metrics } from '../metrics/metrics.ts';

/** A connection that waits for the rest of its CONNECT. */
interface Connecting {
  terminate(): void;
}

export class UnfinishedConnects {
  readonly #bytesMax: number;
  readonly #metrics: Metrics;
  /** Buffered bytes per connection, oldest connection first. */
  readonly #connections: Map<Connecting, number>;
  #bytes: number;

  /** @param bytesMax the total limit; a single connection may exceed it */
  constructor(bytesMax: number, metrics: Metrics) {
    this.#bytesMax = bytesMax;
    this.#metrics = metrics;
    this.#connections = new Map();
    this.#bytes = 0;
  }

  get size(): number {
    return this.#connections.size;
  }

  /** `connection` has sent `bytes` of a packet so far. */
  hold(connection: Connecting, bytes: number): void {
    this.#bytes += bytes - (this.#connections.get(connection) ?? 0);
    this.#connections.set(connection, bytes);
    while (this.#bytes > this.#bytesMax && this.size > 1) {
      const [oldest] = this.#connections.keys();
      this.release(oldest);
      this.#metrics.connectsCut += 1;
      oldest.terminate();
    }
  }

  /** Stops counting a connection that has completed its packet or has closed. */
  release(connection: Connecting): void {
    this.#bytes -= this.#connections.get(connection) ?? 0;
    this.#connections.delete(connection);
  }
}
