/** Reads and writes JSON for expressions. Whole numbers keep all their digits. */

/** Upper bound on a text that an expression makes, in characters. */
export const resultLengthMax: number = 16 * 1024 * 1024;

const needsReviver = /\d{16}|constructor/;
const startsLikeJson = /^\s*[-\d{["tfn]/;

/** Returns `text` itself if it is not JSON. Whole numbers beyond 2^53 become BigInt. */
export function parseJsonOrText(text: string): unknown {
  if (!startsLikeJson.test(text)) return text;
  try {
    return needsReviver.test(text) ? JSON.parse(text, revive) : JSON.parse(text);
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

/** @throws RangeError for a value that JSON cannot hold, or a result that is too long */
export function formatJson(value: unknown): string {
  let text = '';
  if (Array.isArray(value)) {
    for (const item of value) text = bounded(`${text}${text && ','}${formatJson(item)}`);
    return `[${text}]`;
  }
  if (!isJsonObject(value)) return formatScalar(value);
  for (const [key, item] of value instanceof Map ? value : Object.entries(value)) {
    text = bounded(`${text}${text && ','}${JSON.stringify(String(key))}:${formatJson(item)}`);
  }
  return `{${text}}`;
}

function formatScalar(value: unknown): string {
  if (typeof value === 'string' || value instanceof Date) return JSON.stringify(value);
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
