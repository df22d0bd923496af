/** Writes one line of InfluxDB's line protocol. No name or value can end the line or add a part. */
import { entriesOf, formatText, isJsonObject } from './exact-json.ts';
import { flatten } from './map-functions.ts';
import { nanosOf, toTime } from './times.ts';

/**
 * Leaves out null values and empty tags, which the protocol cannot express.
 * @param time is written in nanoseconds
 * @throws RangeError
 */
export function lineProtocol(
  measurement: string,
  tags: object,
  fields: object,
  time: unknown,
): string {
  if (/^(#|$)/.test(measurement))
    throw new RangeError('a measurement cannot be empty or start with "#"');
  const tagSet = entriesOf(tags)
    .filter(([, value]) => value !== null && value !== '')
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => `,${escaped(name)}=${escaped(formatText(value))}`);
  const fieldSet = flatten(withoutReservedName(fields))
    .filter(([, value]) => value !== null)
    .map(([name, value]) => `${escaped(name)}=${fieldValue(value)}`);
  if (fieldSet.length === 0) throw new RangeError('a line needs a field that is not null');
  return `${escaped(measurement, /[, ]/g)}${tagSet.join('')} ${fieldSet.join()} ${nanosOf(toTime(time))}`;
}

/** InfluxDB 1 drops a field named `time` without an error, so it is written as `time_`. */
function withoutReservedName(fields: object): object {
  const entries = entriesOf(fields);
  const time = entries.find(([name, value]) => name === 'time' && !isJsonObject(value));
  if (time === undefined) return fields;
  while (entries.some(entry => entry !== time && entry[0] === `${time[0]}_`)) time[0] += '_';
  time[0] += '_';
  return new Map(entries);
}

function escaped(name: string, special = /[,= ]/g): string {
  // Servers differ in whether a backslash escapes the separator that follows it.
  // No server turns `\n` back into a line break.
  if (/^$|\\($|[,= ])|[\n\r\t]/.test(name)) {
    throw new RangeError(
      `line protocol cannot express the name or tag ${JSON.stringify(name.slice(0, 64))}`,
    );
  }
  return name.replace(special, '\\$&');
}

function fieldValue(value: unknown): string {
  const text = formatText(value);
  if (typeof value === 'number' || typeof value === 'boolean') return text;
  if (typeof value === 'bigint') return `${text}${value < 2n ** 63n ? 'i' : 'u'}`;
  if (value?.constructor.name === 'UnsignedInt') return `${text}u`;
  return `"${text.replace(/["\\]/g, '\\$&')}"`;
}
