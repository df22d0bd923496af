/** Splits a byte stream into lines without decoding it. */

const newline = 0x0a;
/** The largest Remaining Length of an MQTT packet. */
const packetBytesMax = 268_435_455;

/**
 * Yields the lines that each chunk completes, without their terminators. The last line needs no terminator.
 *
 * @throws RangeError for a line longer than `lineBytesMax`
 */
export async function* lineBatchesOf(
  chunks: AsyncIterable<Uint8Array>,
  lineBytesMax: number = packetBytesMax,
): AsyncGenerator<Uint8Array[], void, undefined> {
  let parts: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of chunks) {
    const lines: Uint8Array[] = [];
    let start = 0;
    for (let end = chunk.indexOf(newline); end !== -1; end = chunk.indexOf(newline, start)) {
      const last = chunk.subarray(start, end);
      lines.push(length === 0 ? last : Buffer.concat([...parts, last]));
      if (length > 0) [parts, length] = [[], 0];
      start = end + 1;
    }
    yield lines;
    if (start === chunk.length) continue;
    parts.push(chunk.subarray(start));
    length += chunk.length - start;
    if (length > lineBytesMax) {
      throw new RangeError(`a line is over ${lineBytesMax} bytes long`);
    }
  }
  if (length > 0) yield [Buffer.concat(parts)];
}

/** Like {@link lineBatchesOf}, line by line. */
export async function* linesOf(
  chunks: AsyncIterable<Uint8Array>,
  lineBytesMax?: number,
): AsyncGenerator<Uint8Array, void, undefined> {
  for await (const lines of lineBatchesOf(chunks, lineBytesMax))
    for (const line of lines) yield line;
}
