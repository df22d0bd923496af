/** Encodes the user properties `ts` and `offset` of a stream's message without allocating. */

/** Each name with its identifier and length, and the first byte of its value's length. */
const tsHead = Buffer.from('\x26\0\x02ts\0', 'latin1');
const offsetHead = Buffer.from('\x26\0\x06offset\0', 'latin1');
const zero = 0x30;

const bytes = new Uint8Array(64);
/** The start of {@link bytes} in each length. */
const views = Array.from(bytes, (_, length) => bytes.subarray(0, length));
/** The time that {@link bytes} holds, and the place of the offset's length after it. */
let writtenMs = -1;
let offsetAt = 0;

/** @returns the properties, followed by `identifiers`; valid until the next call */
export function placeProperties(
  timeMs: number,
  offset: number,
  identifiers: Uint8Array | null,
): Uint8Array {
  if (timeMs !== writtenMs) {
    bytes.set(tsHead);
    const end = writeNumber(tsHead.length, timeMs);
    // `ts` is in microseconds.
    bytes.fill(zero, end, end + 3);
    bytes[tsHead.length] += 3;
    bytes.set(offsetHead, end + 3);
    writtenMs = timeMs;
    offsetAt = end + 3 + offsetHead.length;
  }
  const end = writeNumber(offsetAt, offset);
  if (identifiers === null) return views[end];
  bytes.set(identifiers, end);
  return views[end + identifiers.length];
}

/** Writes the count of a whole number's digits, and the digits. @returns the offset after them */
function writeNumber(at: number, value: number): number {
  let count = 1;
  for (let bound = 10; bound <= value; bound *= 10) count += 1;
  bytes[at] = count;
  for (let i = count, rest = value; i > 0; i -= 1) {
    const tens = Math.floor(rest / 10);
    bytes[at + i] = zero + rest - tens * 10;
    rest = tens;
  }
  return at + 1 + count;
}
