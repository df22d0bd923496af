/**
 * The functions of expressions for bytes and bits. Their numbers behave like those of JSON, so
 * `raw.int16(0) / 10` keeps its fraction.
 */
import type { Environment } from '@marcbachmann/cel-js';

type Read = (view: DataView, at: number, isLittleEndian: boolean) => number | bigint;

const readers: Readonly<Record<string, readonly [bytes: number, read: Read]>> = {
  int8: [1, (view, at) => view.getInt8(at)],
  uint8: [1, (view, at) => view.getUint8(at)],
  int16: [2, (view, at, le) => view.getInt16(at, le)],
  uint16: [2, (view, at, le) => view.getUint16(at, le)],
  int32: [4, (view, at, le) => view.getInt32(at, le)],
  uint32: [4, (view, at, le) => view.getUint32(at, le)],
  int64: [8, (view, at, le) => asJsonNumber(view.getBigInt64(at, le))],
  uint64: [8, (view, at, le) => asJsonNumber(view.getBigUint64(at, le))],
  float32: [4, (view, at, le) => shortestFloat32(view.getFloat32(at, le))],
  float64: [8, (view, at, le) => view.getFloat64(at, le)],
};

const bitOperations: Readonly<Record<string, (a: bigint, b: bigint) => bigint>> = {
  bitAnd: (a, b) => a & b,
  bitOr: (a, b) => a | b,
  bitXor: (a, b) => a ^ b,
  shiftLeft: (a, b) => a << bitIndex(b),
  shiftRight: (a, b) => a >> bitIndex(b),
};

export function registerByteFunctions(environment: Environment): void {
  for (const [type, [size, read]] of Object.entries(readers)) {
    for (const name of size === 1 ? [type] : [type, `${type}le`]) {
      environment.registerFunction(`bytes.${name}(dyn): dyn`, (bytes: Uint8Array, at: unknown) => {
        const start = Number(whole(at, name));
        const part = slice(bytes, start, start + size, name);
        return read(new DataView(part.buffer, part.byteOffset, size), 0, name !== type);
      });
    }
  }
  for (const [name, apply] of Object.entries(bitOperations)) {
    environment.registerFunction(`${name}(dyn, dyn): dyn`, (a: unknown, b: unknown) =>
      asJsonNumber(apply(whole(a, name), whole(b, name))),
    );
  }
  environment
    .registerFunction(
      'bit(dyn, dyn): bool',
      (value: unknown, index: unknown) =>
        ((whole(value, 'bit') >> bitIndex(whole(index, 'bit'))) & 1n) === 1n,
    )
    .registerFunction(
      'bytes.slice(dyn, dyn): bytes',
      (bytes: Uint8Array, from: unknown, to: unknown) =>
        slice(bytes, Number(whole(from, 'slice')), Number(whole(to, 'slice')), 'slice'),
    )
    .registerFunction('bytes.chunks(int): list<bytes>', chunks)
    .registerFunction('fromBase64(string): bytes', (text: string) => {
      const digits = text.replace(/\s/g, '').replace(/==?$/, '');
      if (/[^\w+/-]/.test(digits) || digits.length % 4 === 1)
        throw new RangeError('the text is not base64');
      return plain(Buffer.from(digits, 'base64'));
    })
    .registerFunction('fromHex(string): bytes', (text: string) => {
      const digits = text.replace(/^0x|[\s:]/gi, '');
      if (/[^\da-f]/i.test(digits) || digits.length % 2 === 1)
        throw new RangeError('the text is not hexadecimal');
      return plain(Buffer.from(digits, 'hex'));
    });
}

/** The same memory as a Uint8Array, which is the class that the CEL library knows as bytes. */
export function plain(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}

function slice(bytes: Uint8Array, from: number, to: number, name: string): Uint8Array {
  if (from >= 0 && from <= to && to <= bytes.length) return bytes.subarray(from, to);
  throw new RangeError(
    `${name}() needs the bytes ${from} to ${to - 1}, but there are ${bytes.length}`,
  );
}

function chunks(bytes: Uint8Array, chunkBytes: bigint): Uint8Array[] {
  const size = Number(chunkBytes);
  if (size < 1 || bytes.length % size !== 0) {
    throw new RangeError(`${bytes.length} bytes cannot be cut into chunks of ${size}`);
  }
  return Array.from({ length: bytes.length / size }, (_, n) =>
    bytes.subarray(n * size, (n + 1) * size),
  );
}

function whole(value: unknown, name: string): bigint {
  const number = (value as object | null)?.valueOf();
  if (typeof number === 'bigint') return number;
  if (typeof number === 'number' && Number.isSafeInteger(number)) return BigInt(number);
  throw new RangeError(`${name}() needs whole numbers`);
}

function bitIndex(index: bigint): bigint {
  if (index < 0n || index > 63n)
    throw new RangeError(`a bit is counted from 0 to 63, not ${index}`);
  return index;
}

function asJsonNumber(value: bigint): number | bigint {
  return Number.isSafeInteger(Number(value)) ? Number(value) : value;
}

/** The shortest decimal with these 32 bits: 21.1, not 21.100000381469727. */
function shortestFloat32(value: number): number {
  for (let digits = 6; digits < 10; digits += 1) {
    const short = Number(value.toPrecision(digits));
    if (Math.fround(short) === value) return short;
  }
  return value;
}
