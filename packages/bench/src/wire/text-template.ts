/**
 * Texts with fields in them, for topics and payloads: `{"id":%d,"at":%u}`. Every field has a fixed
 * width, so that a message is made by writing digits into bytes that are there already.
 */

/** A field that changes with each message; offsets count from the start of the text. */
export interface TextField {
  readonly kind: 'number' | 'time' | 'random';
  readonly at: number;
}

export interface TextTemplate {
  /** The text with room for its fields. */
  readonly text: string;
  readonly fields: readonly TextField[];
}

/** Digits of each; enough for every number that a run comes to. */
const widths = { number: 10, time: 13, random: 6 } as const;
const kinds = { '%n': 'number', '%u': 'time', '%r': 'random' } as const;
const randomMin = 100_000;
const randomCount = 900_000;
/** Spreads consecutive numbers: 2^32 divided by the golden ratio. */
const spread = 0x9e3779b1;
const zero = 0x30;

/**
 * Finds `%n` (number of the message), `%u` (milliseconds since 1970) and `%r` (a random number of
 * six digits).
 *
 * @param pad what stands before the digits of a short number: JSON allows ' ', a topic wants '0'
 */
export function textTemplate(text: string, pad: ' ' | '0'): TextTemplate {
  const fields: TextField[] = [];
  let made = '';
  for (const part of text.split(/(%[nur])/)) {
    const kind = kinds[part as keyof typeof kinds];
    if (kind === undefined) made += part;
    else {
      fields.push({ kind, at: Buffer.byteLength(made) });
      made += '0'.padStart(widths[kind], pad);
    }
  }
  return { text: made, fields };
}

/** Writes a field of message `sequence`, sent at `timeMs`, whose text begins at `start`. */
export function writeField(
  into: Uint8Array,
  start: number,
  { kind, at }: TextField,
  sequence: number,
  timeMs: number,
): void {
  let end = start + at + widths[kind];
  let rest = kind === 'number' ? sequence : kind === 'time' ? timeMs : randomOf(sequence, timeMs);
  do {
    end -= 1;
    into[end] = zero + (rest % 10);
    rest = Math.floor(rest / 10);
  } while (rest > 0);
}

/** Bytes that a field takes. */
export function fieldBytes({ kind }: TextField): number {
  return widths[kind];
}

function randomOf(sequence: number, timeMs: number): number {
  const hash = Math.imul(sequence ^ Math.imul(timeMs | 0, spread), spread);
  return randomMin + (((hash ^ (hash >>> 15)) >>> 0) % randomCount);
}
