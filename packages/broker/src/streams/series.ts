/** Reduces the values of one topic in a stream to a few points that keep the extremes. */
import { isValidTopicName } from '@godwit/protocol';
import type { SteadyClock } from '../time/steady-clock.ts';
import { endsOf, spanBetween } from './history.ts';
import type { KeptStream } from './kept-stream.ts';
import { readCursor, scan } from './scan.ts';
import { viewAt } from './stored-packet.ts';
import type { Series, SeriesPoint, SeriesQuery } from './stream-types.ts';

const fieldsMax = 32;
const fieldDepthMax = 4;
/** A larger payload is not parsed, and has no value. */
const payloadBytesMax = 64 * 1024;
const switches = new Map([
  ['true', 1],
  ['on', 1],
  ['false', 0],
  ['off', 0],
]);
const decimal = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/;
const texts = new TextDecoder();

export async function series(
  stream: KeptStream,
  clock: SteadyClock,
  query: SeriesQuery,
): Promise<Series> {
  const { topic, points: steps = 300 } = query;
  if (!isValidTopicName(topic)) throw new RangeError('topic: expected a topic without + and #');
  const [first, last, fromMs, toMs] = await boundsOf(stream, clock.calendarMs(), query);
  const stepMs = Math.max(1, Math.ceil((toMs - fromMs) / steps));
  const points: SeriesPoint[] = [];
  const fields = new Set<string>();
  let field = query.field || null;
  let messages = 0;
  const source = {
    reader: stream.reader,
    index: stream.index,
    clock,
    span: [first, last] as const,
    filters: [topic],
  };
  const left = await scan(source, (batch, i) => {
    const { bytes, payloadStart, payloadEnd } = viewAt(batch, i);
    messages += 1;
    if (payloadEnd - payloadStart > payloadBytesMax) return true;
    const values = valuesOf(texts.decode(bytes.subarray(payloadStart, payloadEnd)));
    for (const path of values.keys()) if (path !== '' && fields.size < fieldsMax) fields.add(path);
    if (points.length === 0) field ??= values.keys().next().value || null;
    const value = values.get(field ?? '');
    if (value === undefined) return true;
    const atMs = batch.timesMs[i];
    const step = Math.max(0, Math.min(steps - 1, Math.floor((atMs - fromMs) / stepMs)));
    addValue(points, fromMs + step * stepMs, { value, atMs, offset: batch.numbers[i] });
    return true;
  });
  const next = left && [...left, fromMs, toMs].join('.');
  return { fromMs, toMs, stepMs, field, fields: [...fields], messages, points, next };
}

/** The first and last offset, and the times at which the chart begins and ends. */
async function boundsOf(stream: KeptStream, nowMs: number, query: SeriesQuery): Promise<number[]> {
  if (query.cursor !== undefined) return readCursor(query.cursor, 4);
  const ends = endsOf(query, nowMs);
  const span = await spanBetween(stream, ends);
  const timesMs = ends.map(async (end, i) => {
    if (typeof end === 'object' && 'timeMs' in end) return Math.max(0, end.timeMs);
    const timeMs = (await stream.timeOf(span[i])) ?? nowMs;
    return end === 'latest' ? Math.max(timeMs, nowMs) : timeMs;
  });
  return [...span, ...(await Promise.all(timesMs))];
}

function addValue(
  points: SeriesPoint[],
  stepAtMs: number,
  { value, atMs, offset }: { value: number; atMs: number; offset: number },
): void {
  if (points.length === 0 || points.at(-1)!.atMs < stepAtMs) {
    const extremes = { min: value, minAtMs: atMs, max: value, maxAtMs: atMs };
    points.push({ atMs: stepAtMs, count: 0, ...extremes, last: value, lastOffset: offset });
  }
  const point = points.at(-1)!;
  if (value < point.min) [point.min, point.minAtMs] = [value, atMs];
  if (value > point.max) [point.max, point.maxAtMs] = [value, atMs];
  point.count += 1;
  point.last = value;
  point.lastOffset = offset;
}

/** The numbers in a payload by their dotted paths. A payload that is one number has the path ''. */
function valuesOf(payload: string): Map<string, number> {
  const values = new Map<string, number>();
  const collect = (value: unknown, path: string, depth: number): void => {
    if (typeof value === 'object' && value !== null) {
      if (depth === fieldDepthMax) return;
      for (const [key, inner] of Object.entries(value)) {
        collect(inner, path === '' ? key : `${path}.${key}`, depth + 1);
      }
      return;
    }
    const text = `${value}`.trim().toLowerCase();
    const number = decimal.test(text) ? Number(text) : switches.get(text);
    if (Number.isFinite(number)) values.set(path, number!);
  };
  collect(/^\s*[{["]/.test(payload) ? parsedJson(payload) : payload, '', 0);
  return values;
}

function parsedJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}
