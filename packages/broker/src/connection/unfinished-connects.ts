/**
 * The memory of all CONNECTs together that are not whole yet. Whoever sends it need not have said who it
 * is: when there is too much, the client goes that has been at it longest, for an honest one is done in
 * no time.
 */
import type { Metrics } from '../metrics/metrics.ts';

/** A connection that waits for the rest of its CONNECT. */
interface Connecting {
  terminate(): void;
}

export class UnfinishedConnects {
  readonly #bytesMax: number;
  readonly #metrics: Metrics;
  /** Of each connection its bytes; who began first comes first. */
  readonly #connections: Map<Connecting, number>;
  #bytes: number;

  /** @param bytesMax of all of them; one alone may have more */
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

  /** Its packet is whole, or never will be. */
  release(connection: Connecting): void {
    this.#bytes -= this.#connections.get(connection) ?? 0;
    this.#connections.delete(connection);
  }
}
