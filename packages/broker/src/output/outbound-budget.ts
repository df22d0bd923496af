/**
 * Limits the total memory of unsent data over all connections. It counts blocks, so it costs
 * nothing per message. A shared block counts once.
 */

/** The smallest budget of a connection, in bytes. */
const fairShareMin = 65_536;

export class OutboundBudget {
  /** The current budget of each connection. */
  bytesMax: number;
  /** The total limit was exceeded, so each connection gets only its fair share. */
  isTight: boolean;
  readonly #ownMax: number;
  readonly #totalMax: number;
  readonly #connections: () => number;
  #total: number;

  /**
   * @param ownMax the normal budget of one connection, in bytes
   * @param totalMax above this total, fair shares apply until the total has fallen to half of it
   * @param connections returns the number of connections
   */
  constructor(ownMax: number, totalMax: number, connections: () => number) {
    this.bytesMax = ownMax;
    this.isTight = false;
    this.#ownMax = ownMax;
    this.#totalMax = totalMax;
    this.#connections = connections;
    this.#total = 0;
  }

  get total(): number {
    return this.#total;
  }

  add(bytes: number): void {
    this.#total += bytes;
    if (this.#total <= this.#totalMax || this.isTight) return;
    this.isTight = true;
    const fairShare = Math.floor(this.#totalMax / 2 / Math.max(1, this.#connections()));
    this.bytesMax = Math.min(this.#ownMax, Math.max(fairShareMin, fairShare));
  }

  remove(bytes: number): void {
    this.#total -= bytes;
    if (!this.isTight || this.#total > this.#totalMax / 2) return;
    this.isTight = false;
    this.bytesMax = this.#ownMax;
  }
}
