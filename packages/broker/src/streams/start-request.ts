/** Reads where a SUBSCRIBE wants to begin and end in a stream, and has the stream store resolve it. */
import type { UserProperty } from '@godwit/protocol';
import { parsePosition, parseStart, positionText, startForms } from './start.ts';
import type { Located, StorePort, StreamPosition } from './store-port.ts';

/** `now` is the newest message at the time of the SUBSCRIBE. */
type End = number | 'now' | undefined;

export interface StartRequest {
  /** The start in the client's words; undefined if it has named none. */
  readonly start: string | undefined;
  /** Undefined for the position after the newest message. */
  readonly position: StreamPosition | undefined;
  readonly until: End;
  readonly lastValues: End;
}

/**
 * @param named the START in the filter
 * @returns a sentence if the SUBSCRIBE is wrong
 */
export function startRequest(
  named: string | undefined,
  properties: readonly UserProperty[],
  nowMs: number,
): StartRequest | string {
  const valuesOf = (wanted: string): string[] =>
    properties.filter(([name]) => name === wanted).map(([, value]) => value);
  const ends = ['stream-until', 'stream-last-values'].map(name => valuesOf(name)[0]);
  if (ends.some(text => text !== undefined && !/^(now|\d{1,15})$/.test(text))) {
    return 'stream-until and stream-last-values must be now or an offset';
  }
  const [until, lastValues] = ends.map(text =>
    text === undefined || text === 'now' ? text : Number(text),
  );
  const start = named ?? valuesOf('stream-offset')[0];
  const positions = valuesOf('stream-position').map(parsePosition);
  if (positions.includes(null)) return 'stream-position must have the form STREAM:OFFSET:TIME';
  // A SUBSCRIBE may have several filters. A position belongs to the one that names its next offset.
  const resumed = positions.find(
    one => start === undefined || start === `offset:${one!.after + 1}`,
  );
  if (resumed) return { start: positionText(resumed), position: resumed, until, lastValues };
  const place = parseStart(start ?? (lastValues === undefined ? 'latest' : 'earliest'), nowMs);
  if (place === null) return `the start must be one of: ${startForms}`;
  if (place === 'latest') return { start, position: undefined, until, lastValues };
  let position: StreamPosition;
  if (place === 'earliest') position = since(0);
  else if ('timeMs' in place) position = since(place.timeMs);
  else position = { streamId: 0, after: Math.max(0, place.offset - 1), fromMs: 0 };
  return { start, position, until, lastValues };
}

/** The wished position as the stream store has checked it, or unchecked while the store is away or older. */
export async function locate(
  port: StorePort,
  name: string,
  { position }: StartRequest,
  nowMs: number,
): Promise<Located> {
  const found = await port.latest(name, position).catch(() => null);
  if (found !== null && (found.end !== undefined || position === undefined)) return found;
  // The present time has to stand for the newest message.
  return position ?? since(nowMs);
}

function since(timeMs: number): StreamPosition {
  return { streamId: 0, after: 0, fromMs: Math.max(1, Math.floor(timeMs)) };
}
