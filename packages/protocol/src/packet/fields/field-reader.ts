/**
 * Reads the data types of section 1.5 one after the other from the body of a packet. Whatever
 * does not fit or is ill-formed is a malformed packet.
 */
import { malformed, ProtocolError, protocolViolation } from '../protocol-error.ts';
import { topicNameInvalid } from '../reasons.ts';
import { hasWildcard } from './topic-field.ts';
import { decodeUtf8 } from './utf8.ts';

/** A cursor over `bytes[at..end)`. */
export class FieldReader {
  readonly #bytes: Uint8Array;
  /** Offset of the next field. */
  declare at: number;
  /** Offset after the last field. */
  declare end: number;

  constructor(bytes: Uint8Array, start: number, end: number) {
    this.#bytes = bytes;
    this.at = start;
    this.end = end;
  }

  /** Whether anything is left. */
  get hasMore(): boolean {
    return this.at < this.end;
  }

  /** Steps over the next `length` bytes. @returns the offset of the first */
  #skip(length: number): number {
    const start = this.at;
    this.at += length;
    if (this.at > this.end) throw malformed('cut short');
    return start;
  }

  /** A cursor over the next `length` bytes, which this one steps over. */
  part(length: number): FieldReader {
    return new FieldReader(this.#bytes, this.#skip(length), this.at);
  }

  /** An integer of 1, 2 or 4 bytes, most significant first. */
  integer(size: number): number {
    let value = 0;
    for (let at = this.#skip(size); at < this.at; at += 1) value = value * 256 + this.#bytes[at];
    return value;
  }

  /** A Variable Byte Integer. */
  variable(): number {
    let value = 0;
    let unit = 1;
    let byte: number;
    do {
      byte = this.integer(1);
      // [MQTT-1.5.5-1] the shortest encoding, of at most four bytes: the last of several is never 0
      if (unit > 128 ** 3 || (byte === 0 && unit > 1)) throw malformed('length');
      value += (byte & 127) * unit;
      unit *= 128;
    } while (byte > 127);
    return value;
  }

  /** The next `length` bytes: a view of the same memory, always a plain Uint8Array. */
  view(length: number): Uint8Array {
    return new Uint8Array(this.#bytes.buffer, this.#bytes.byteOffset + this.#skip(length), length);
  }

  /** A copy, which outlives the bytes it was read from. */
  binary(): Uint8Array {
    return new Uint8Array(this.view(this.integer(2)));
  }

  /** [MQTT-1.5.4-1] [MQTT-1.5.4-2] [MQTT-1.5.3-1] [MQTT-1.5.3-2] well formed, without U+0000 */
  string(): string {
    const start = this.#skip(this.integer(2));
    try {
      return decodeUtf8(this.#bytes, start, this.at);
    } catch {
      throw malformed('ill-formed string');
    }
  }

  /** A topic name, which may be empty: whether that is allowed depends on the packet. */
  topicName(): string {
    const topic = this.string();
    // [MQTT-3.3.2-2] [MQTT-4.7.0-1] [MQTT-4.7.1-1]
    if (hasWildcard(topic)) throw new ProtocolError(topicNameInvalid, 'wildcard in a topic');
    return topic;
  }

  /** A Packet Identifier, which is never 0. */
  packetId(): number {
    const packetId = this.integer(2);
    // [MQTT-2.2.1-3] [MQTT-2.2.1-4] [MQTT-2.3.1-1]
    if (packetId === 0) throw protocolViolation('packet identifier 0');
    return packetId;
  }
}
