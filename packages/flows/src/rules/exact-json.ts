/** Reads and writes JSON for expressions. Whole numbers keep all their digits. */
import { Optional } from '@marcbachmann/cel-js';
import { formatTime } from './times.ts';

/** Upper bound on a text that an expression makes, in characters. */
export const resultLengthMax: number = 16 * 1024 * 1024;

const needsReviver = /\d{16}|constructor/;
const startsLikeJson = /^\s*[-\d{["tfn]/;

/** Whole numbers beyond 2^53 become BigInt. @throws SyntaxError */
export function parseExactJson(text: string): unknown {
  return needsReviver.test(text) ? JSON.parse(text, revive) : JSON.parse(text);
}

/** Returns `text` itself if it is not JSON. */
export function parseJsonOrText(text: string): unknown {
  if (!startsLikeJson.test(text)) return text;
  try {
    return parseExactJson(text);
  } catch {
    return text;
  }
}

function revive(_key: string, value: unknown, context?: { source?: string }): unknown {
  if (typeof value === 'number' && !Number.isSafeInteger(value)) {
    // A longer number is infinite as a double, and `formatJson` refuses it.
    const whole = /^(-?\d{1,400})(\.0+)?$/.exec(context?.source ?? '');
    return whole === null ? value : BigInt(whole[1]);
  }
  // The CEL library tells types by `constructor`, which a field of that name would hide.
  const hidesType = isJsonObject(value) && Object.hasOwn(value, 'constructor');
  return hidesType ? new Map(Object.entries(value)) : value;
}

export function isJsonObject(value: unknown): value is object {
  if (typeof value !== 'object' || value === null) return false;
  const prototype = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null || value instanceof Map;
}

/** The fields of an object or a list. A field whose value is an absent optional is left out. */
export function entriesOf(object: object): [string, unknown][] {
  const entries: [string, unknown][] = [];
  for (const [name, value] of object instanceof Map ? object : Object.entries(object)) {
    if (!(value instanceof Optional)) entries.push([String(name), value]);
    else if (value.hasValue()) entries.push([String(name), value.value()]);
  }
  return entries;
}

/** A value without the quotes of JSON. @throws RangeError for null, a list or an object */
export function formatText(value: unknown): string {
  if (typeof value === 'string') return value;
  if (value === null || Array.isArray(value) || isJsonObject(value)) {
    throw new RangeError('the result is not a text or a number');
  }
  return formatScalar(value).replaceAll('"', '');
}

/** @throws RangeError for a value that JSON cannot hold, or a result that is too long */
export function formatJson(value: unknown): string {
  let text = '';
  if (Array.isArray(value)) {
    for (const item of value) text = bounded(`${text}${text && ','}${formatJson(item)}`);
    return `[${text}]`;
  }
  if (!isJsonObject(value)) return formatScalar(value);
  for (const [key, item] of entriesOf(value)) {
    text = bounded(`${text}${text && ','}${JSON.stringify(key)}:${formatJson(item)}`);
  }
  return `{${text}}`;
}

function formatScalar(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (value instanceof Date) return `"${formatTime(value)}"`;
  if (value === null || typeof value === 'boolean' || Number.isFinite(value)) return String(value);
  if (value instanceof Uint8Array) return `"${Buffer.from(value).toString('base64')}"`;
  if (value?.constructor.name === 'UnsignedInt' || typeof value === 'bigint')
    return `${value.valueOf()}`;
  const name = typeof value === 'number' ? value : `a ${value?.constructor.name}`;
  throw new RangeError(`${name} cannot be written as JSON`);
}

function bounded(text: string): string {
  if (text.length > resultLengthMax) throw new RangeError('the result is larger than 16 MiB');
  return text;
}
