/** Times in expressions: from text or an epoch, to the nanosecond, whatever the machine's time zone. */
import { isoTime } from '../remotes/iso-time.ts';

/** A time that may have digits beyond its milliseconds. */
interface ExactDate extends Date {
  /** Nanoseconds after the millisecond, below 1,000,000. */
  readonly nanos?: number;
}

const nanosPerUnit = new Map([
  ['s', 1_000_000_000n],
  ['ms', 1_000_000n],
  ['us', 1000n],
  ['ns', 1n],
]);
/** The years 1 to 9999, as in CEL. */
const [earliestMs, latestMs] = [-62_135_596_800_000, 253_402_300_799_999];
const dayMs = 86_400_000;
const iso8601 =
  /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(?::(\d\d)(?:[.,](\d+))?)?)? ?(Z|[+-]\d\d(?::?\d\d)?)?$/i;
const zonesMax = 100;
const zoneFormats = new Map<string, Intl.DateTimeFormat>();

/**
 * @param unitOrZone the unit of a number, seconds by default; or the zone of a text that has none,
 *   UTC by default
 * @throws RangeError
 */
export function toTime(value: unknown, unitOrZone?: string): Date {
  if (value instanceof Date) return value;
  const unit = nanosPerUnit.get(unitOrZone ?? 's');
  const isNumber =
    typeof value === 'bigint' ||
    Number.isFinite(value) ||
    (typeof value === 'string' && /^-?\d{1,20}(\.\d{1,9})?$/.test(value));
  if (isNumber) {
    if (unit === undefined)
      throw new RangeError('the unit of timestamp() is "s", "ms", "us" or "ns"');
    // Decimal digits avoid the error of a double: 1.1 s is exactly 1,100 ms.
    const text = String(value);
    const [whole, fraction = ''] = (text.includes('e') ? '1'.repeat(30) : text).split('.');
    return fromNanos((BigInt(whole + fraction) * unit) / 10n ** BigInt(fraction.length));
  }
  if (typeof value !== 'string') throw new RangeError('timestamp() needs a text or a number');
  return parseTime(value.trim(), unitOrZone);
}

/** Nanoseconds since 1970. */
export function nanosOf(time: ExactDate): bigint {
  return BigInt(time.getTime()) * 1_000_000n + BigInt(time.nanos ?? 0);
}

/** ISO 8601 in UTC, with three, six or nine digits after the second. */
export function formatTime(time: ExactDate): string {
  const text = isoTime(time.getTime());
  if (!time.nanos) return text;
  return `${text.slice(0, -1)}${String(time.nanos).padStart(6, '0').replace(/000$/, '')}Z`;
}

function fromNanos(total: bigint): Date {
  const nanos = ((total % 1_000_000n) + 1_000_000n) % 1_000_000n;
  const ms = Number((total - nanos) / 1_000_000n);
  if (ms < earliestMs || ms > latestMs) {
    throw new RangeError(
      'the time is not in the years 1 to 9999; name its unit, as in timestamp(n, "ms")',
    );
  }
  return nanos === 0n ? new Date(ms) : Object.assign(new Date(ms), { nanos: Number(nanos) });
}

function parseTime(text: string, zone: string | undefined): Date {
  const [, day, minute = '00:00', second = '00', fraction = '', offset] = iso8601.exec(text) ?? [];
  let ms = Number.NaN;
  if (day !== undefined) {
    ms = Date.parse(`${day}T${minute}:${second}Z`);
    // JavaScript would turn 30 February into March.
    if (new Date(Date.parse(day)).getUTCDate() !== Number(day.slice(8))) ms = Number.NaN;
    else if (offset !== undefined) ms -= offsetMs(offset);
    else if (zone !== undefined && !Number.isNaN(ms)) ms = fromZone(ms, zone);
  } else if (text.length >= 20 && text.length <= 40) {
    // Other formats, such as HTTP's.
    const hasZone = /(GMT|UTC?|Z|[ECMP][SD]T|[+-]\d\d:?\d\d)$/.test(text);
    ms = Date.parse(hasZone ? text : `${text} UTC`);
    if (!hasZone && zone !== undefined && !Number.isNaN(ms)) ms = fromZone(ms, zone);
  }
  if (Number.isNaN(ms)) throw new RangeError('timestamp() needs a time in ISO 8601, or a number');
  return fromNanos(BigInt(ms) * 1_000_000n + BigInt(fraction.padEnd(9, '0').slice(0, 9)));
}

/** @param offset as `+01`, `-0330` or `+05:45`; any other text is 0 */
function offsetMs(offset: string): number {
  const [, sign = '+', hours = 0, minutes = 0] = /([+-])(\d\d):?(\d\d)?/.exec(offset) ?? [];
  return Number(`${sign}1`) * (Number(hours) * 60 + Number(minutes)) * 60_000;
}

/** The instant at which the clocks of `zone` show `shownMs`; the earlier one if there are two. */
function fromZone(shownMs: number, zone: string): number {
  let format = zoneFormats.get(zone);
  if (format === undefined) {
    format = new Intl.DateTimeFormat('en', { timeZone: zone, timeZoneName: 'longOffset' });
    if (zoneFormats.size >= zonesMax) zoneFormats.clear();
    zoneFormats.set(zone, format);
  }
  const offsetAt = (ms: number): number => offsetMs(format.format(ms));
  const [before, after] = [offsetAt(shownMs - dayMs), offsetAt(shownMs + dayMs)];
  const isAfter = offsetAt(shownMs - before) !== before && offsetAt(shownMs - after) === after;
  return shownMs - (isAfter ? after : before);
}
