/**
 * Assembles received bytes into packets. It is smaller in a browser bundle than the protocol's
 * `FrameReader`, which is made for servers and copies less.
 */
import {
  decodeServerPacket,
  fixedHeaderEnd,
  type ProtocolVersion,
  type PublishPacket,
  remainingLength,
  type ServerPacket,
} from '@godwit/protocol/client';
import * as packetType from '@godwit/protocol/packet-types';
import { packetBytesMax } from '../limits.ts';

/** Bytes of an oversized PUBLISH that are decoded: enough for the longest topic, and properties. */
const headBytes = 131_072;
/** A larger buffer is released once it is empty. */
const keptBytesMax = 4_194_304;

/** A PUBLISH. If it was too large, `skippedBytes` is its size and its payload is incomplete. */
export type ArrivedPublish = PublishPacket & { skippedBytes?: number };

export class Arrivals {
  /** The size limit for the packet being read, as `fixedHeaderEnd` expects it. */
  declare maximumPacketSize: number;
  declare readonly version: ProtocolVersion;
  readonly #bytesMax: number;
  readonly #skipsOversized: boolean;
  /** Holds unread bytes from one chunk to the next. */
  #buffer: Uint8Array = new Uint8Array(0);
  /** Either `#buffer` or the latest chunk. */
  #bytes: Uint8Array = this.#buffer;
  /** The unread bytes are `#bytes[#at..#end)`. While a packet is skipped, `#at` is past `#end`. */
  #at = 0;
  #end = 0;

  /**
   * @param bytesMax the largest packet accepted
   * @param skipsOversized whether a larger PUBLISH is skipped instead of being an error
   */
  constructor(bytesMax: number, version: ProtocolVersion, skipsOversized: boolean = false) {
    this.#bytesMax = bytesMax;
    this.#skipsOversized = skipsOversized;
    this.version = version;
  }

  /** Adds a chunk. Its memory is borrowed until {@link keep} is called. */
  push(chunk: Uint8Array): void {
    if (this.#at < this.#end) {
      this.#reserve(chunk.length);
      this.#bytes.set(chunk, this.#end);
    } else {
      this.#bytes = chunk;
      this.#at -= this.#end;
      this.#end = 0;
    }
    this.#end += chunk.length;
  }

  /**
   * Decodes the next packet. Its payload is a view of memory that will be reused.
   * @returns undefined if no complete packet has arrived
   * @throws ProtocolError as soon as a packet turns out to be malformed or too large
   */
  next(): ServerPacket | undefined {
    const bytes = this.#bytes;
    const start = this.#at;
    if (start + 2 > this.#end) return undefined;
    const header = bytes[start];
    const maySkip = this.#skipsOversized && header >> 4 === packetType.publish;
    this.maximumPacketSize = maySkip ? packetBytesMax : this.#bytesMax;
    const bodyStart = fixedHeaderEnd(bytes, start, this.#end, this);
    const size = bodyStart + remainingLength - start;
    const end = start + Math.min(size, Math.max(this.#bytesMax, headBytes));
    if (bodyStart === 0 || end > this.#end) return undefined;
    this.#at += size;
    // A 3.1.1 server refuses a 5.0 CONNECT with a CONNACK in its own format: return code 1.
    const isOldRefusal = header >> 4 === packetType.connack && size === 4 && bytes[end - 1] === 1;
    const packet = decodeServerPacket(
      bytes,
      header,
      bodyStart,
      end,
      isOldRefusal ? 3 : this.version,
    );
    if (size > this.#bytesMax) (packet as ArrivedPublish).skippedBytes = size;
    return packet;
  }

  /** Copies the unread bytes, so that the owner of the chunk may reuse its memory. */
  keep(): void {
    if (this.#at < this.#end) this.#reserve(0);
    else {
      if (this.#buffer.length > keptBytesMax) this.#buffer = new Uint8Array(0);
      this.#bytes = this.#buffer;
    }
  }

  /** Moves the unread bytes to the start of `#buffer`, with room for `more` bytes behind them. */
  #reserve(more: number): void {
    const unread = this.#bytes.subarray(this.#at, this.#end);
    const size = unread.length + more;
    // Doubling keeps a large packet from being copied with every chunk.
    if (size > this.#buffer.length) this.#buffer = new Uint8Array(size * 2);
    if (this.#at > 0 || this.#bytes !== this.#buffer) this.#buffer.set(unread);
    this.#bytes = this.#buffer;
    this.#end -= this.#at;
    this.#at = 0;
  }
}
