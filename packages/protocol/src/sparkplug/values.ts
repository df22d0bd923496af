/** Sparkplug's data types: turns a value as it was sent into the value that its type means. */
import type { SentDataSet, SentValue } from './payload.ts';
import { SparkplugError, type Whole, whole } from './wire-reader.ts';

/** Bytes are base64, NaN and infinity are null, and a data set is a list of rows by column name. */
export type MetricValue =
  | null
  | boolean
  | Whole
  | string
  | Date
  | readonly MetricValue[]
  | ReadonlyMap<string, MetricValue>;

const numbers = 'Int8 Int16 Int32 Int64 UInt8 UInt16 UInt32 UInt64 Float Double'.split(' ');
/** The name of each data type, by its number. */
export const typeNames: readonly string[] = [
  'Unknown',
  ...numbers,
  ...'Boolean String DateTime Text UUID DataSet Bytes File Template'.split(' '),
  ...['PropertySet', 'PropertySetList'],
  ...[...numbers, 'Boolean', 'String', 'DateTime'].map(name => `${name}Array`),
];

const itemsMax = 1024 * 1024;
/** The years 1 to 9999. */
const [earliestMs, latestMs] = [-62_135_596_800_000, 253_402_300_799_999];
const powersOfTen = Array.from({ length: 23 }, (_, exponent) => Number(`1e${exponent}`));

type ReadItem = (view: DataView, at: number) => MetricValue;

/** Arrays whose items have a fixed size in bytes. All are little-endian. */
const packedArrays: Readonly<Record<string, readonly [size: number, read: ReadItem]>> = {
  Int8Array: [1, (view, at) => view.getInt8(at)],
  Int16Array: [2, (view, at) => view.getInt16(at, true)],
  Int32Array: [4, (view, at) => view.getInt32(at, true)],
  Int64Array: [8, (view, at) => whole(view.getBigInt64(at, true))],
  UInt8Array: [1, (view, at) => view.getUint8(at)],
  UInt16Array: [2, (view, at) => view.getUint16(at, true)],
  UInt32Array: [4, (view, at) => view.getUint32(at, true)],
  UInt64Array: [8, (view, at) => whole(view.getBigUint64(at, true))],
  FloatArray: [4, (view, at) => shortestFloat(view.getFloat32(at, true))],
  DoubleArray: [8, (view, at) => finite(view.getFloat64(at, true))],
  DateTimeArray: [8, (view, at) => dateOf(Number(view.getBigInt64(at, true)))],
};

/** @throws SparkplugError if the value does not fit the type */
export function typedValue(sent: SentValue, type: number): MetricValue {
  const name = typeNames[type] ?? `number ${type}`;
  const value = convert(sent, type, name);
  if (value !== undefined) return value;
  throw new SparkplugError(`its type is ${name}, but its value was sent as ${sent.field}`);
}

/**
 * The type to read a value as. Some nodes send a wider type than their birth gave, so the message's own
 * type counts first, and a number that its type cannot hold gets a type that can.
 *
 * @param ownType the type that the message names; 0 if it names none
 * @param bornType the type that the birth gave; 0 if none is known
 */
export function currentType(sent: SentValue, ownType: number, bornType: number): number {
  const isWhole = (type: number): boolean => type >= 1 && type <= 8;
  const isOwnUsable =
    ownType !== 0 && (bornType === 0 || ownType === bornType || fits(sent, ownType));
  const type = isOwnUsable ? ownType : bornType;
  if (!isWhole(type)) return type;
  if (sent.field === 'float') return typeNames.indexOf('Float');
  if (sent.field === 'double') return typeNames.indexOf('Double');
  if (sent.field !== 'integer' || hasBits(sent.value, 8 << ((type - 1) % 4))) return type;
  return typeNames.indexOf(`${type > 4 ? 'U' : ''}Int${sent.value < 2 ** 32 ? 32 : 64}`);
}

function fits(sent: SentValue, type: number): boolean {
  try {
    return convert(sent, type, typeNames[type]) !== undefined;
  } catch {
    return false;
  }
}

/** Whether the number has at most `bits` bits, or is a negative one that an encoder has extended. */
function hasBits(value: Whole, bits: number): boolean {
  if (value < 2 ** bits) return true;
  return [16, 32, 64].some(width => {
    const below = 2n ** BigInt(width) - BigInt(value);
    return below > 0n && below <= 2 ** (bits - 1);
  });
}

/** The value of a metric whose type is not known. Integers count as unsigned. */
export function untypedValue(sent: SentValue): MetricValue {
  const name = { integer: 'UInt64', boolean: 'Boolean', string: 'String', bytes: 'Bytes' }[
    sent.field as string
  ];
  const fallback = sent.field === 'data set' ? 'DataSet' : 'Double';
  return typedValue(sent, typeNames.indexOf(name ?? fallback));
}

/** Undefined if the value does not fit the type. */
function convert(sent: SentValue, type: number, name: string): MetricValue | undefined {
  const isFraction = name === 'Float' || name === 'Double';
  switch (sent.field) {
    case 'none':
      return null;
    case 'integer':
      if (name === 'DateTime') return dateOf(Number(integerOf(sent.value, 64, true)));
      // From 2^31 on, nothing says whether the sender meant a negative number.
      if (isFraction && sent.value < 2 ** 31) return sent.value;
      // The types 1 to 4 are signed and 5 to 8 unsigned, each with 8, 16, 32 and 64 bits.
      if (type < 1 || type > 8) return undefined;
      return integerOf(sent.value, 8 << ((type - 1) % 4), type <= 4);
    case 'float':
      return isFraction ? shortestFloat(sent.value) : undefined;
    case 'double':
      return isFraction ? finite(sent.value) : undefined;
    case 'boolean':
      return name === 'Boolean' ? sent.value : undefined;
    case 'string':
      return name === 'String' || name === 'Text' || name === 'UUID' ? sent.value : undefined;
    case 'bytes':
      return name === 'Bytes' || name === 'File' ? base64(sent.value) : arrayOf(sent.value, name);
    case 'data set':
      return name === 'DataSet' ? rowsOf(sent.value) : undefined;
    default:
      return undefined;
  }
}

/** Encoders extend a negative number to 8, 16, 32 or 64 bits, so only the type's own bits count. */
function integerOf(value: Whole, bits: number, isSigned: boolean): Whole {
  if (typeof value === 'number' && value < 2 ** (bits - 1)) return value;
  return whole(isSigned ? BigInt.asIntN(bits, BigInt(value)) : BigInt.asUintN(bits, BigInt(value)));
}

function finite(value: number): number | null {
  return Number.isFinite(value) ? value : null;
}

/** The shortest decimal that is the same 32-bit float: 21.3, not 21.299999237. Null unless finite. */
export function shortestFloat(value: number): number | null {
  if (value === 0 || !Number.isFinite(value)) return finite(value);
  const magnitude = Math.floor(Math.log10(Math.abs(value)));
  for (let digits = 1; digits <= 9; digits += 1) {
    // Dividing by an exact power of ten rounds as parsing does, and is much faster than a text.
    const scale = powersOfTen[Math.max(digits - 1 - magnitude, 0)];
    const short =
      scale !== undefined && magnitude < 7
        ? Math.round(value * scale) / scale
        : Number(value.toPrecision(digits));
    if (Math.fround(short) === value) return short;
  }
  return value;
}

/** @throws SparkplugError for a time that ISO 8601 cannot hold */
export function dateOf(timeMs: number): Date {
  if (timeMs >= earliestMs && timeMs <= latestMs) return new Date(timeMs);
  throw new SparkplugError(`${timeMs} is not a time in milliseconds before the year 10000`);
}

function base64(bytes: Uint8Array): string {
  let text = '';
  for (let at = 0; at < bytes.length; at += 4096) {
    text += String.fromCharCode(...bytes.subarray(at, at + 4096));
  }
  return btoa(text);
}

function arrayOf(bytes: Uint8Array, name: string): MetricValue[] | undefined {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const broken = (): Error => new SparkplugError(`its ${name} of ${bytes.length} bytes is cut off`);
  if (name === 'StringArray') {
    // Each text ends with a zero byte.
    const texts = new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes).split('\0');
    if (texts.pop() !== '') throw broken();
    return texts;
  }
  if (name === 'BooleanArray') {
    // A count of 4 bytes, then one bit for each item, the highest bit first.
    const length = bytes.length < 4 ? Infinity : view.getUint32(0, true);
    if (length > 8 * (bytes.length - 4)) throw broken();
    if (length > itemsMax) throw new SparkplugError(`it has more than ${itemsMax} items`);
    return Array.from({ length }, (_, at) => (bytes[4 + (at >> 3)] & (0x80 >> (at & 7))) !== 0);
  }
  if (!Object.hasOwn(packedArrays, name)) return undefined;
  const [size, read] = packedArrays[name];
  if (bytes.length % size !== 0) throw broken();
  return Array.from({ length: bytes.length / size }, (_, at) => read(view, at * size));
}

function rowsOf({ columns, types, rows }: SentDataSet): MetricValue[] {
  if (types.length !== columns.length || rows.some(row => row.length !== columns.length)) {
    throw new SparkplugError(`its types or rows do not fit its ${columns.length} columns`);
  }
  if (new Set(columns).size < columns.length) {
    throw new SparkplugError('two of its columns have the same name');
  }
  return rows.map(
    row => new Map(row.map((cell, at) => [columns[at], typedValue(cell, types[at])])),
  );
}
