/**
 * Reads a time from text, for rules and for columns. Without a format it reads only texts that can
 * mean one thing: the year comes first, or the month is a word.
 */
import { isCalendarDay } from '@godwit/runtime';

/** A time as its text shows it. */
export interface ShownTime {
  /** `YYYY-MM-DDThh:mm:ss`. */
  readonly local: string;
  /** The digits after the second; may be empty. */
  readonly fraction: string;
  /** An offset such as `+01:00`, or a name such as `Europe/Berlin`; undefined if the text has none. */
  readonly zone: string | undefined;
  /** The zone as the text has it. */
  readonly zoneText?: string | undefined;
}

/** The parts of a time, by the letters of `strftime`. */
type Parts = Partial<Record<string, string>>;

const textLengthMax = 100;
const hourMs = 3_600_000;
const dayMs = 86_400_000;
const zonesMax = 100;
/** For each zone, its format and its offsets at the latest midnights of UTC that were asked for. */
const zones = new Map<string, { format: Intl.DateTimeFormat; offsets: Map<number, number> }>();
const midnightsMax = 1000;

const months =
  'january february march april may june july august september october november december'.split(
    ' ',
  );
const weekday = /^(sun|mon|tues?|wed(nes)?|thu(rs)?|fri|sat(ur)?)(day)?$/i;
/** The zones of RFC 5322, and those of Europe that have one meaning. */
const namedOffsets = new Map(
  Object.entries({
    ...{ Z: 0, UT: 0, UTC: 0, GMT: 0, WET: 0, WEST: 1, CET: 1, CEST: 2, EET: 2, EEST: 3 },
    ...{ EDT: -4, EST: -5, CDT: -5, CST: -6, MDT: -6, MST: -7, PDT: -7, PST: -8 },
  }).map(([name, hours]) => [name, `${hours < 0 ? '-' : '+'}0${Math.abs(hours)}:00`]),
);

/** The zones that use North American abbreviations for themselves, with the offsets in hours. */
const localAbbreviations: readonly [zones: RegExp, hours: Partial<Record<string, number>>][] = [
  [/^(Asia\/(Shanghai|Chongqing|Harbin|Hong_Kong|Macau|Taipei)|PRC|ROC)$/i, { CST: 8 }],
  [/^Asia\/Manila$/i, { PST: 8 }],
  [/^Asia\/(Kuala_Lumpur|Kuching)$/i, { MST: 8 }],
  [/^Australia\//i, { CST: 9.5, CDT: 10.5, EST: 10, EDT: 11 }],
  [/^America\/Havana$/i, { CST: -5, CDT: -4 }],
];

const clock = String.raw`(?<H>\d\d?):(?<M>\d\d?)(?::(?<S>\d\d?)(?:[.,](?<f>\d+))?)?(?: ?(?<p>[AP]M))?`;
const yearFirst = [
  String.raw`(?<Y>\d{4})[-/.](?<m>\d\d?)[-/.](?<d>\d\d?)(?:(?:T|,? +)${clock})?`,
  String.raw`(?<Y>\d{4})(?<m>\d\d)(?<d>\d\d)[T ](?<H>\d\d)(?<M>\d\d)(?:(?<S>\d\d)(?:[.,](?<f>\d+))?)?`,
].map(source => new RegExp(String.raw`^${source} ?(?<z>[a-z+-]\S*)?$`, 'i'));
const anyClock = new RegExp(String.raw`(?<![\d+-])${clock}`, 'i');

/** The text that each directive of a format takes. */
const directives: Readonly<Parts> = {
  ...Object.fromEntries([...'mdHIMS'].map(letter => [letter, String.raw`\d\d?`])),
  Y: String.raw`\d{4}`,
  y: String.raw`\d\d`,
  b: '[a-z]{3,9}',
  f: String.raw`\d{1,9}`,
  p: '[AP]M',
  z: String.raw`[a-z]{1,4}|[+-]\d\d(?::?\d\d)?`,
};

/** Null if the text is no time, or could mean several. */
export function readTime(text: string): ShownTime | null {
  if (text.length > textLengthMax) return null;
  const parts = yearFirst[0].exec(text)?.groups ?? yearFirst[1].exec(text)?.groups;
  return shownTime(parts ?? partsWithMonthName(text));
}

/**
 * Null if the text does not fit the format.
 * @param format as for `strptime`, such as `%d.%m.%Y %H:%M:%S`
 * @throws RangeError for a format that is not valid
 */
export function readFormattedTime(text: string, format: string): ShownTime | null {
  const seen = new Set<string>();
  const source = format.replace(/%(.?)|[^\w ]/gs, (found, letter: string | undefined) => {
    if (letter === undefined) return `\\${found}`;
    if (letter === '%') return '%';
    if (directives[letter] === undefined || seen.has(letter)) {
      throw new RangeError(`the format has an unknown or repeated ${found}`);
    }
    seen.add(letter);
    return `(?<${letter}>${directives[letter]})`;
  });
  const has = (letters: string): boolean => [...letters].some(letter => seen.has(letter));
  if (!(has('Yy') && has('mb') && has('d')) || has('I') !== has('p')) {
    throw new RangeError('the format needs a year, a month and a day, and %I needs %p');
  }
  return shownTime(new RegExp(`^${source}$`, 'i').exec(text)?.groups);
}

/**
 * Milliseconds since 1970, without the fraction.
 * @param defaultZone applies if the text has no zone; UTC by default
 * @throws RangeError for an unknown zone, or a time that the zone's clocks skip
 */
export function instantMs(shown: ShownTime, defaultZone?: string): number {
  const { local, zone: own, zoneText = '' } = shown;
  const [shownMs, zone] = [Date.parse(`${local}Z`), own ?? defaultZone];
  if (zone === undefined) return shownMs;
  if (own !== undefined && /^[+-]/.test(own))
    return shownMs - (localOffsetMs(zoneText, defaultZone) ?? offsetMs(own));
  // When the clocks go back, both offsets fit, and the first gives the earlier instant.
  for (const offset of [offsetAt(zone, shownMs - dayMs), offsetAt(zone, shownMs + dayMs)]) {
    if (offsetAt(zone, shownMs - offset) === offset) return shownMs - offset;
  }
  throw new RangeError(`the clocks of ${zone} skip ${local}`);
}

/** The offset of an abbreviation such as `CST` in `zone`; null if that zone does not use it. */
function localOffsetMs(name: string, zone = ''): number | null {
  const hours = localAbbreviations.find(([names]) => names.test(zone))?.[1][name.toUpperCase()];
  return hours === undefined ? null : hours * hourMs;
}

/** Formatting is slow, so only a day on which the clocks change needs it for each time. */
function offsetAt(name: string, atMs: number): number {
  let zone = zones.get(name);
  if (zone === undefined) {
    const format = new Intl.DateTimeFormat('en', { timeZone: name, timeZoneName: 'longOffset' });
    if (zones.size >= zonesMax) zones.clear();
    zone = { format, offsets: new Map() };
    zones.set(name, zone);
  }
  const { format, offsets } = zone;
  const atMidnight = (day: number): number => {
    if (offsets.size >= midnightsMax) offsets.clear();
    if (!offsets.has(day)) offsets.set(day, offsetMs(format.format(day * dayMs)));
    return offsets.get(day)!;
  };
  const day = Math.floor(atMs / dayMs);
  const offset = atMidnight(day);
  return offset === atMidnight(day + 1) ? offset : offsetMs(format.format(atMs));
}

/** @param text ends with an offset such as `+05:45`; any other text is 0 */
function offsetMs(text: string): number {
  const [, sign = '+', hours = 0, minutes = 0] = /([+-])(\d\d):(\d\d)/.exec(text) ?? [];
  return Number(`${sign}1`) * (Number(hours) * 60 + Number(minutes)) * 60_000;
}

/** Reads texts such as `Sun, 01 Mar 2026 10:00:00 GMT`. Each word must have a meaning. */
function partsWithMonthName(text: string): Parts | undefined {
  const parts: Parts = { ...anyClock.exec(text)?.groups };
  const rest = text.replace(anyClock, ' ').replace(/(?<=\d{4}) \([\w ]+\)$/, '');
  const words = rest.replace(/^(\d\d?)[-/]([a-z]+)[-/]/i, '$1 $2 ').split(/[ ,.]+/);
  for (const word of words.filter(one => one !== '' && !weekday.test(one))) {
    let letter = monthOf(word) > 0 ? 'b' : 'z';
    if (/^\d+$/.test(word)) letter = word.length === 4 ? 'Y' : 'd';
    if (parts[letter] !== undefined) return undefined;
    parts[letter] = word;
  }
  return parts.b && parts.Y && parts.d ? parts : undefined;
}

/** From 1 to 12; 0 if the word is no English name of a month. */
function monthOf(word: string): number {
  return word.length < 3 ? 0 : months.findIndex(name => name.startsWith(word.toLowerCase())) + 1;
}

/** Null if there is no such day, hour or zone. */
function shownTime(parts: Parts | undefined): ShownTime | null {
  if (parts === undefined) return null;
  const { Y, y, m, b, d, I, H = I ?? '0', M = '0', S = '0', f = '', p, z } = parts;
  if (p !== undefined && Number(H) > 12) return null;
  const hour = p === undefined ? H : (Number(H) % 12) + (/p/i.test(p) ? 12 : 0);
  const two = (part: unknown): string => String(part).padStart(2, '0');
  // POSIX puts the years 69 to 99 into the 20th century.
  const day = `${Y ?? `${Number(y) < 69 ? 20 : 19}${y}`}-${two(m ?? monthOf(b!))}-${two(d)}`;
  const local = `${day}T${two(hour)}:${two(M)}:${two(S)}`;
  const zone = z === undefined ? undefined : zoneOf(z);
  if (!isCalendarDay(day) || zone === null || Number.isNaN(Date.parse(`${local}Z`))) return null;
  return { local, fraction: f, zone, zoneText: z };
}

function zoneOf(text: string): string | null {
  const offset = /^(?:GMT|UTC)?([+-])([01]\d|2[0-3]|\d$)(?::?([0-5]\d))?$/i.exec(text);
  if (offset !== null) return `${offset[1]}${offset[2].padStart(2, '0')}:${offset[3] ?? '00'}`;
  return namedOffsets.get(text.toUpperCase()) ?? (/^[a-z]+\/[\w/+-]+$/i.test(text) ? text : null);
}
