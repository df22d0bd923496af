/**
 * Adjacent PUBLISH packets of one connection on one route, as a range of its bytes: what the fast
 * lane forwards at once. Valid as long as the connection's chunk is.
 */
import type { PublishView, QoS } from '@godwit/protocol';
import type { Connection } from '../connection/connection.ts';
import type { Route } from '../routing/route.ts';

/** Packets of one run; with packet identifiers, for these are remembered. */
export const runPacketsMax = 1024;

const none = new Uint8Array(0);

export class PublishRun {
  /** Null: there is no run. */
  connection: Connection | null;
  route: Route | null;
  qos: QoS;
  bytes: Uint8Array;
  start: number;
  end: number;
  /** Packets. */
  count: number;
  /** Bytes of all payloads. */
  payloadBytes: number;
  /** Bytes of the largest packet. */
  largest: number;
  /** With QoS 1 and 2, where each packet's identifier is in {@link bytes}. */
  readonly idsAt: Uint32Array;

  constructor() {
    this.connection = null;
    this.route = null;
    this.qos = 0;
    this.bytes = none;
    this.start = 0;
    this.end = 0;
    this.count = 0;
    this.payloadBytes = 0;
    this.largest = 0;
    this.idsAt = new Uint32Array(runPacketsMax);
  }

  get size(): number {
    return this.end - this.start;
  }

  /**
   * Adds the packet on which the connection's reader stands and `view` looks.
   * @returns false when it does not belong to the run
   */
  extend(connection: Connection, route: Route, view: PublishView): boolean {
    const { start, end, bytes } = connection.reader;
    const belongs =
      this.connection === connection &&
      this.route === route &&
      this.qos === view.qos &&
      this.bytes === bytes &&
      this.end === start &&
      this.count < runPacketsMax;
    if (!belongs) return false;
    this.#add(view, end - start);
    this.end = end;
    return true;
  }

  /** Begins with the packet on which the connection's reader stands and `view` looks. */
  begin(connection: Connection, route: Route, view: PublishView): void {
    const { start, end, bytes } = connection.reader;
    this.connection = connection;
    this.route = route;
    this.qos = view.qos;
    this.bytes = bytes;
    this.start = start;
    this.end = end;
    this.count = 0;
    this.payloadBytes = 0;
    this.largest = 0;
    this.#add(view, end - start);
  }

  clear(): void {
    this.connection = null;
    this.route = null;
    this.bytes = none;
  }

  #add({ topicEnd, payloadStart, payloadEnd }: PublishView, size: number): void {
    if (this.qos > 0) this.idsAt[this.count] = topicEnd;
    this.count += 1;
    this.payloadBytes += payloadEnd - payloadStart;
    if (size > this.largest) this.largest = size;
  }
}
