/** An operator's questions about one stream: its messages in a range, and their replay into a flow. */
import { encodeMessage } from '../message/encode-message.ts';
import type { QueueReader } from '../reader/queue-reader.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import type { KeptStream } from './kept-stream.ts';
import { pageOf, readCursor, type Span, scan } from './scan.ts';
import { parseStart, type Start, startForms } from './start.ts';
import { messageAt } from './stored-packet.ts';
import type {
  HistoryPage,
  HistoryQuery,
  HistoryRange,
  Replayed,
  StoredMessage,
} from './stream-types.ts';

/** Upper bounds on one step of a replay. */
const replayMessagesMax = 10_000;
const replayBytesMax = 4 * 1024 * 1024;

/** @throws RangeError if an end of the range names no place */
export function endsOf({ from = 'earliest', to = 'latest' }: HistoryRange, nowMs: number): Start[] {
  return Object.entries({ from, to }).map(([key, text]) => {
    const start = parseStart(text, nowMs);
    if (start !== null) return start;
    throw new RangeError(`${key}: ${JSON.stringify(text)} is not one of: ${startForms}`);
  });
}

/** The offsets of the first and last message between two places. */
export async function spanBetween(stream: KeptStream, [from, to]: Start[]): Promise<Span> {
  const { doneUpTo, lastNumber } = stream.reader;
  const offsetOf = async (start: Start, isEnd: boolean): Promise<number> => {
    if (typeof start === 'string') return start === 'latest' ? lastNumber : doneUpTo + 1;
    if ('offset' in start) return start.offset;
    return isEnd ? (await stream.seek(start.timeMs + 1)) - 1 : await stream.seek(start.timeMs);
  };
  return [await offsetOf(from, false), Math.min(lastNumber, await offsetOf(to, true))];
}

async function spanOf(stream: KeptStream, clock: SteadyClock, range: HistoryRange): Promise<Span> {
  if (range.cursor === undefined)
    return await spanBetween(stream, endsOf(range, clock.calendarMs()));
  const [first, last] = readCursor(range.cursor, 2);
  return [first, last];
}

export async function history(
  stream: KeptStream,
  clock: SteadyClock,
  query: HistoryQuery,
): Promise<HistoryPage> {
  const span = await spanOf(stream, clock, query);
  return await pageOf({ reader: stream.reader, index: stream.index, clock, span }, query);
}

export async function replay(
  stream: KeptStream,
  clock: SteadyClock,
  target: QueueReader,
  range: HistoryRange,
): Promise<Replayed> {
  if (target.filters.length === 0)
    throw new RangeError("the flow does not read this broker's topics");
  const span = await spanOf(stream, clock, range);
  const source = { reader: stream.reader, clock, span, filters: target.filters };
  const found: StoredMessage[] = [];
  let bytes = 0;
  const left = await scan(source, (batch, i) => {
    found.push(messageAt(batch, i));
    bytes += batch.ends[i] - (batch.ends[i - 1] ?? 0);
    return found.length < replayMessagesMax && bytes < replayBytesMax;
  });
  const messages = found.map(one => {
    const { messageExpiryInterval: _, ...properties } = one.properties;
    return encodeMessage({ ...one, properties }, '');
  });
  const count = await target.append(messages, { timesMs: found.map(({ atMs }) => atMs) });
  const isFull = count < found.length;
  const next = isFull ? [found[count].offset, span[1]] : left;
  return { count, next: next?.join('.') ?? null, isFull };
}
