/**
 * Adjacent PUBLISH packets with the same publisher, receivers and QoS, as one range of bytes. Their
 * topics may differ. None has DUP, RETAIN or a Topic Alias. The bytes are valid only while the run
 * is being offered.
 */
import type { FrameReader, QoS } from '@godwit/protocol';
import type { PublishView } from '@godwit/protocol/internal';
import type { SharedBlock } from './shared-block.ts';

/** Upper bound on the packets in a run, because the offsets of their identifiers are recorded. */
export const runPacketsMax = 1024;

const plainHeader = 0x30;
/** Upper bound on the topic and properties that {@link PublishRun.repeat} compares, in bytes. */
const headBytesMax = 256;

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
  /** Bytes of the last packet's payload. */
  lastPayloadBytes: number;
  /** Bytes of the largest packet. */
  largest: number;
  /** The offset of each packet identifier in {@link bytes}; unused for QoS 0. */
  readonly idsAt: Uint32Array;
  readonly #sizes = new Int32Array(runPacketsMax);
  readonly #payloadSizes = new Int32Array(runPacketsMax);
  /** Offset and length of the topic and properties of the last packet that was parsed. */
  #headStart = 0;
  #headBytes = 0;

  constructor() {
    this.withProperties = false;
    this.shared = null;
    this.qos = 0;
    this.bytes = none;
    this.start = 0;
    this.end = 0;
    this.count = 0;
    this.payloadBytes = 0;
    this.lastPayloadBytes = 0;
    this.largest = 0;
    this.idsAt = new Uint32Array(runPacketsMax);
  }

  get size(): number {
    return this.end - this.start;
  }

  /** Adds the reader's current packet. @returns false if it does not continue the run */
  extend({ start, end, bytes }: FrameReader, view: PublishView): boolean {
    if (!this.#isContinuedBy(view.qos, bytes, start)) return false;
    this.#add(view, end - start);
    this.end = end;
    return true;
  }

  /**
   * Adds the reader's current packet without parsing it, if it has QoS 0 and differs from the
   * previous packet only in its payload. @returns whether it was added
   */
  repeat({ header, bytes, start, bodyStart, end }: FrameReader, payloadBytesMax: number): boolean {
    if (header !== plainHeader || !this.#isContinuedBy(0, bytes, start)) return false;
    const headStart = this.#headStart;
    const headBytes = this.#headBytes;
    const payloadBytes = end - bodyStart - headBytes;
    if (headBytes > headBytesMax || payloadBytes < 0 || payloadBytes > payloadBytesMax)
      return false;
    for (let i = headBytes - 1; i >= 0; i -= 1) {
      if (bytes[bodyStart + i] !== bytes[headStart + i]) return false;
    }
    this.#count(end - start, payloadBytes);
    this.end = end;
    return true;
  }

  /** Becomes a run of only the packet number `index` of a QoS 0 run, which begins at `start`. */
  select(run: PublishRun, index: number, start: number): void {
    if (this.bytes !== run.bytes) this.bytes = run.bytes;
    this.withProperties = run.withProperties;
    this.count = 1;
    this.largest = run.#sizes[index];
    this.payloadBytes = run.#payloadSizes[index];
    this.start = start;
    this.end = start + this.largest;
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

  #isContinuedBy(qos: QoS, bytes: Uint8Array, start: number): boolean {
    return (
      this.qos === qos && this.bytes === bytes && this.end === start && this.count < runPacketsMax
    );
  }

  #add({ topicStart, topicEnd, payloadStart, payloadEnd }: PublishView, size: number): void {
    if (this.qos > 0) this.idsAt[this.count] = topicEnd;
    else {
      // The head includes the two bytes of the topic's length.
      this.#headStart = topicStart - 2;
      this.#headBytes = payloadStart - this.#headStart;
    }
    this.#count(size, payloadEnd - payloadStart);
  }

  #count(size: number, payloadBytes: number): void {
    if (this.qos === 0) {
      this.#sizes[this.count] = size;
      this.#payloadSizes[this.count] = payloadBytes;
    }
    this.count += 1;
    this.payloadBytes += payloadBytes;
    this.lastPayloadBytes = payloadBytes;
    if (size > this.largest) this.largest = size;
  }
}
