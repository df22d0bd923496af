/**
 * Adjacent PUBLISH packets with the same publisher, topic and QoS, as one range of bytes. None of
 * them has DUP, RETAIN or a Topic Alias. The bytes are valid only while the run is being offered.
 */
import type { FrameReader, PublishView, QoS } from '@godwit/protocol';
import type { SharedBlock } from './shared-block.ts';

/** Upper bound on the packets in a run, because the offsets of their identifiers are recorded. */
export const runPacketsMax = 1024;

const none = new Uint8Array(0);

export class PublishRun {
  /** The packets are in the format of MQTT 5.0. */
  withProperties: boolean;
  /** A lasting copy of the packets for all receivers; null if each receiver makes its own. */
  shared: SharedBlock | null;
  qos: QoS;
  bytes: Uint8Array;
  start: number;
  end: number;
  /** The number of packets. */
  count: number;
  /** Bytes of all payloads. */
  payloadBytes: number;
  /** Bytes of the largest packet. */
  largest: number;
  /** The offset of each packet identifier in {@link bytes}; unused for QoS 0. */
  readonly idsAt: Uint32Array;

  constructor() {
    this.withProperties = false;
    this.shared = null;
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

  /** Adds the reader's current packet. @returns false if it does not continue the run */
  extend({ start, end, bytes }: FrameReader, view: PublishView): boolean {
    const belongs =
      this.qos === view.qos &&
      this.bytes === bytes &&
      this.end === start &&
      this.count < runPacketsMax;
    if (!belongs) return false;
    this.#add(view, end - start);
    this.end = end;
    return true;
  }

  /** Starts a run with the reader's current packet. */
  begin({ start, end, bytes }: FrameReader, view: PublishView, withProperties: boolean): void {
    this.withProperties = withProperties;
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
    this.shared = null;
    this.bytes = none;
  }

  #add({ topicEnd, payloadStart, payloadEnd }: PublishView, size: number): void {
    if (this.qos > 0) this.idsAt[this.count] = topicEnd;
    this.count += 1;
    this.payloadBytes += payloadEnd - payloadStart;
    if (size > this.largest) this.largest = size;
  }
}
