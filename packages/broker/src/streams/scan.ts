/** Walks through a reader's messages for an operator, in bounded steps that leave turns to clients. */
import { parseTopicFilter } from '@godwit/protocol';
import type { Clock } from '@godwit/runtime';
import type { QueueReader } from '../reader/queue-reader.ts';
import type { ReadBatch } from '../reader/reader.ts';
import { matches, messageAt, viewAt } from './stored-packet.ts';
import type { HistoryPage, HistoryQuery, StoredMessage } from './stream-types.ts';

const mib = 1024 * 1024;
/** Upper bound on the bytes that one scan reads. */
const scannedBytesMax = 64 * mib;
/** A page ends once its payloads have this size. */
const pageBytesMax = 8 * mib;
const stepMessagesMax = 4096;
const stepBytesMax = mib / 4;

/** The offsets of the first and the last message. */
export type Span = readonly [first: number, last: number];

export interface Scan {
  readonly reader: QueueReader;
  readonly clock: Clock;
  readonly span: Span;
  /** The scan skips messages whose topic matches none of these filters; null skips none. */
  readonly filters: readonly string[] | null;
  readonly isBackward?: boolean;
}

/**
 * Visits messages until `visit` returns false or the scan has read its share.
 * @returns the span that is left; null if none is
 */
export async function scan(
  { reader, clock, span, filters, isBackward = false }: Scan,
  visit: (batch: ReadBatch, i: number) => boolean,
): Promise<Span | null> {
  const wanted = filters?.map(filter => Buffer.from(filter));
  let [first, last] = [span[0], Math.min(span[1], reader.lastNumber)];
  let reach = 64;
  for (let bytes = 0, goesOn = true; ; ) {
    first = Math.max(first, reader.doneUpTo + 1);
    if (first > last) return null;
    if (!goesOn || bytes >= scannedBytesMax) return [first, last];
    const from = isBackward ? Math.max(first, last - reach + 1) : first;
    const count = Math.min(stepMessagesMax, last - from + 1);
    const batch = await reader.peek(from - 1, count, stepBytesMax);
    if (batch === null) return null;
    const { numbers } = batch;
    bytes += batch.bytes.length;
    // A backward step must end at `last`. It is tried again, shorter, if the batch does not.
    const isShort = isBackward && numbers.at(-1)! < last;
    if (isShort) reach = Math.min(numbers.length, last - numbers.at(-1)!);
    else if (2 * batch.bytes.length < stepBytesMax) reach = Math.min(stepMessagesMax, 2 * reach);
    for (let k = 0; k < numbers.length && goesOn && !isShort; k += 1) {
      const i = isBackward ? numbers.length - 1 - k : k;
      if (isBackward) last = numbers[i] - 1;
      else first = numbers[i] + 1;
      const view = viewAt(batch, i);
      if (wanted?.some(filter => matches(filter, view)) !== false) goesOn = visit(batch, i);
    }
    await new Promise<void>(go => clock.defer(go));
  }
}

/** One page of the messages in a span. */
export async function pageOf(
  source: Pick<Scan, 'reader' | 'clock' | 'span'>,
  { filter, order, limit = 100 }: HistoryQuery,
): Promise<HistoryPage> {
  if (filter !== undefined && parseTopicFilter(filter)?.share !== null) {
    throw new RangeError(`filter: ${JSON.stringify(filter)} is shared or is not a topic filter`);
  }
  const items: StoredMessage[] = [];
  const filters = filter === undefined ? null : [filter];
  let bytes = 0;
  const left = await scan({ ...source, filters, isBackward: order === 'newest' }, (batch, i) => {
    items.push(messageAt(batch, i));
    bytes += batch.ends[i] - (batch.ends[i - 1] ?? 0);
    return items.length < limit && bytes < pageBytesMax;
  });
  return { items, next: left?.join('.') ?? null };
}

/** The numbers of a cursor. @throws RangeError unless it has `count` of them */
export function readCursor(cursor: string, count: number): number[] {
  const parts = cursor.split('.');
  if (parts.length === count && parts.every(part => /^\d{1,16}$/.test(part))) {
    return parts.map(Number);
  }
  throw new RangeError('cursor: expected the "next" of an earlier answer to the same request');
}
