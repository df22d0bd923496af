/** Reads and writes JSON for expressions. Whole numbers keep all their digits. */
import { Optional } from '@marcbachmann/cel-js';
import { formatTime } from './times.ts';

/** Upper bound on a text that an expression makes, in characters. */
export const resultLengthMax: number = 16 * 1024 * 1024;

const needsReviver = /\d{16}|constructor/;
const needsEscape = /[^ !#-[\]-\ud7ff]/;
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
  forEachField(object, (name, value) => entries.push([name, value]));
  return entries;
}

/** Like {@link entriesOf}, without making a list. */
export function forEachField(object: object, take: (name: string, value: unknown) => void): void {
  const isMap = object instanceof Map;
  for (const name of isMap ? object.keys() : Object.keys(object)) {
    const value = isMap ? object.get(name) : (object as Record<string, unknown>)[name];
    if (typeof value !== 'object' || !(value instanceof Optional)) take(String(name), value);
    else if (value.hasValue()) take(String(name), value.value());
  }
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
  if (typeof value !== 'object') return formatScalar(value);
  let text = '';
  if (Array.isArray(value)) {
    for (const item of value) text = bounded(`${text}${text && ','}${formatJson(item)}`);
    return `[${text}]`;
  }
  if (!isJsonObject(value)) return formatScalar(value);
  forEachField(value, (name, item) => {
    text = bounded(`${text}${text && ','}${quoted(name)}:${formatJson(item)}`);
  });
  return `{${text}}`;
}

function quoted(text: string): string {
  return needsEscape.test(text) ? JSON.stringify(text) : `"${text}"`;
}

function formatScalar(value: unknown): string {
  if (typeof value === 'string') return quoted(value);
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
