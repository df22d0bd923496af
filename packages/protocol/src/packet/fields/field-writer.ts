/**
 * Writes the data types of section 1.5 one after the other, checks their ranges, and puts the fixed
 * header before them when the length is known. One packet at a time, in memory that is used again.
 */
import { packetBytesMax, remainingLengthMax, writerBytes, writerBytesMax } from '../limits.ts';
import { writeUtf8 } from './utf8.ts';

export class FieldWriter {
  /** Offset of the next field. */
  at = 0;
  #bytes: Uint8Array = new Uint8Array(writerBytes);

  /** The first field of a packet follows: after its first byte, and one for its length. */
  begin(): void {
    this.at = 2;
  }

  /**
   * An integer of 1, 2 or 4 bytes, most significant first.
   * @throws RangeError unless it is one, from `min` to `max`, by default the largest of that size
   */
  integer(
    name: string,
    value: number,
    size: number,
    min: number = 0,
    max: number = -1 >>> (32 - 8 * size),
  ): void {
    checkInteger(name, value, min, max);
    this.#reserve(size);
    for (let shift = 8 * size - 8; shift >= 0; shift -= 8) {
      this.#bytes[this.at] = value >> shift;
      this.at += 1;
    }
  }

  /** A Variable Byte Integer that is not 0. @throws RangeError */
  variable(name: string, value: number): void {
    checkInteger(name, value, 1, remainingLengthMax);
    this.#reserve(4);
    this.at = writeVariableByteInteger(this.#bytes, this.at, value);
  }

  /** @throws RangeError when it has no form on the wire, or more than 65,535 bytes */
  string(value: string): void {
    const start = this.at;
    this.#reserve(value.length * 3 + 2);
    const end = writeUtf8(this.#bytes, start + 2, value);
    this.integer('the length', end - start - 2, 2);
    this.at = end;
  }

  /** @throws RangeError when it has more than 65,535 bytes */
  binary(value: Uint8Array): void {
    this.integer('the length', value.length, 2);
    this.#append(value);
  }

  /**
   * Puts the length of all that was written since `start`, and of `more` that is to come, where a
   * byte was left for it.
   */
  measure(start: number, more: number = 0): void {
    const length = this.at - start - 1;
    const size = variableByteIntegerLength(length + more);
    this.#reserve(size);
    if (size > 1) this.#bytes.copyWithin(start + size, start + 1, this.at);
    writeVariableByteInteger(this.#bytes, start, length + more);
    this.at = start + size + length;
  }

  /**
   * The whole packet, valid until the next one begins.
   * @param payload comes last
   * @returns null when it is larger than the protocol or its receiver allows
   */
  finish(
    header: number,
    maximumPacketSize: number,
    payload?: Uint8Array,
    omitsPayload?: boolean,
  ): Uint8Array | null {
    const payloadBytes = payload ? payload.length : 0;
    this.measure(1, payloadBytes);
    if (this.at + payloadBytes > Math.min(maximumPacketSize, packetBytesMax)) return null;
    if (payload && !omitsPayload) this.#append(payload);
    const bytes = this.#bytes;
    bytes[0] = header;
    if (bytes.length > writerBytesMax) this.#bytes = new Uint8Array(writerBytes);
    return bytes.subarray(0, this.at);
  }

  #append(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.at);
    this.at += bytes.length;
  }

  #reserve(length: number): void {
    const bytes = this.#bytes;
    const needed = this.at + length;
    if (needed <= bytes.length) return;
    this.#bytes = new Uint8Array(Math.max(needed, bytes.length * 2));
    this.#bytes.set(bytes);
  }
}

/** @throws RangeError unless `value` is an integer from `min` to `max` */
export function checkInteger(name: string, value: number, min: number, max: number): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  throw new RangeError(`${name} is ${value}; expected an integer from ${min} to ${max}`);
}

/** Bytes that a Variable Byte Integer takes. */
export function variableByteIntegerLength(value: number): number {
  return value < 0x80 ? 1 : value < 0x4000 ? 2 : value < 0x20_0000 ? 3 : 4;
}

/** Writes the shortest form of 0 to 268,435,455; returns the offset after it. */
export function writeVariableByteInteger(into: Uint8Array, at: number, value: number): number {
  let end = at;
  for (let rest = value; rest > 0x7f; rest >>= 7) {
    into[end] = rest | 0x80;
    end += 1;
  }
  into[end] = value >> (7 * (end - at));
  return end + 1;
}
