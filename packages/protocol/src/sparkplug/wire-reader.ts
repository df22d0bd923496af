/** Reads the wire format of Protocol Buffers. No read passes the end of the current message. */

/** A payload is not valid Sparkplug B, is beyond a bound, or needs a birth that is not known. */
export class SparkplugError extends Error {}

/** A whole number: a `number` up to 2^53 - 1, a `bigint` above. */
export type Whole = number | bigint;

const utf8 = new TextDecoder('utf-8', { ignoreBOM: true });

export class WireReader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #at = 0;
  #end: number;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#end = bytes.length;
  }

  get hasMore(): boolean {
    return this.#at < this.#end;
  }

  /** An unsigned number of up to 64 bits. */
  varint(): Whole {
    const start = this.#at;
    let value = 0;
    for (let factor = 1; ; factor *= 128) {
      if (this.#at - start === 10) this.#fail('a number has more than 10 bytes');
      const byte = this.#bytes[this.#take(1)];
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) break;
    }
    if (value <= Number.MAX_SAFE_INTEGER) return value;
    let exact = 0n;
    for (let at = this.#at - 1; at >= start; at -= 1) {
      exact = (exact << 7n) | BigInt(this.#bytes[at] & 0x7f);
    }
    return whole(BigInt.asUintN(64, exact));
  }

  /** The next field's number times 8, plus its wire type. */
  tag(): number {
    return Number(this.varint());
  }

  float(): number {
    return this.#view.getFloat32(this.#take(4), true);
  }

  double(): number {
    return this.#view.getFloat64(this.#take(8), true);
  }

  bytes(): Uint8Array {
    return this.#bytes.subarray(this.#take(Number(this.varint())), this.#at);
  }

  text(): string {
    return utf8.decode(this.bytes());
  }

  /** Limits reading to an embedded message. Pass the result to {@link leave} at its end. */
  enter(): number {
    const outerEnd = this.#end;
    const start = this.#take(Number(this.varint()));
    this.#end = this.#at;
    this.#at = start;
    return outerEnd;
  }

  leave(outerEnd: number): void {
    this.#end = outerEnd;
  }

  /** Skips a field that the caller does not use. @param known the numbers of the fields that it uses */
  skip(tag: number, known: readonly number[]): void {
    const [field, wireType] = [Math.floor(tag / 8), tag % 8];
    if (field === 0 || known.includes(field) || ![0, 1, 2, 5].includes(wireType)) {
      this.#fail(`field ${field} cannot have wire type ${wireType}`);
    }
    if (wireType === 0) this.varint();
    else if (wireType === 2) this.bytes();
    else this.#take(wireType === 1 ? 8 : 4);
  }

  /** Moves past `count` bytes and returns where they start. */
  #take(count: number): number {
    const start = this.#at;
    if (count > this.#end - start) this.#fail('a field is cut off');
    this.#at += count;
    return start;
  }

  #fail(reason: string): never {
    throw new SparkplugError(`the payload is not Sparkplug B: ${reason} at byte ${this.#at}`);
  }
}

/** Returns a `number` if that keeps all digits. */
export function whole(value: bigint): Whole {
  const number = Number(value);
  return Number.isSafeInteger(number) ? number : value;
}
