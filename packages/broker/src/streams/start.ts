/** Reads the place in a stream that a subscriber or an operator names. */
import { isCalendarDay } from '@godwit/runtime';
import type { StreamPosition } from './store-port.ts';

export type Start = 'earliest' | 'latest' | { offset: number } | { timeMs: number };

export const startForms: string =
  'earliest, latest, offset:N, a time ago such as -90s, -15m, -2h or -7d, ' +
  'an ISO time such as 2026-05-01T15:00:00Z, or a Unix time in seconds (10 digits), ' +
  'milliseconds (13), microseconds (16) or nanoseconds (19)';

const unitMs: Readonly<Record<string, number>> = {
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

const isoTime = /^(\d{4}-\d\d-\d\d)(?:T(\d\d:\d\d(?::\d\d(?:\.\d{1,9})?)?)(Z|[+-]\d\d:\d\d)?)?$/;

/** An ISO time without a zone is in UTC. @returns null if `text` names no place */
export function parseStart(text: string, nowMs: number): Start | null {
  if (text === 'earliest' || text === 'latest') return text;
  const offset = /^offset:(\d{1,15})$/.exec(text);
  if (offset !== null) return { offset: Number(offset[1]) };
  const ago = /^-(\d{1,9})([smhd])$/.exec(text);
  if (ago !== null) return { timeMs: nowMs - Number(ago[1]) * unitMs[ago[2]] };
  // Times are rounded down, so that a reader may see repeats but no gap.
  if (/^(\d{10}(\.\d+)?|\d{13}|\d{19})$/.test(text))
    return { timeMs: Number(text.replace('.', '').padEnd(13, '0').slice(0, 13)) };
  // A number of any other length is in microseconds, like the user property `ts`.
  if (/^\d{1,18}$/.test(text)) return { timeMs: Number(text.slice(0, -3)) };
  const [, day, time = '00:00', zone = 'Z'] = isoTime.exec(text) ?? [];
  const timeMs = Date.parse(`${day}T${time}${zone}`);
  return !Number.isNaN(timeMs) && isCalendarDay(day) ? { timeMs } : null;
}

/** A position as a subscriber sees it: `STREAM:OFFSET:TIME`. Before its offset is known, both others are 0. */
export function positionText({ streamId, after, fromMs, atMs = 0 }: StreamPosition): string {
  return fromMs === 0 ? `${streamId}:${after}:${atMs}` : `0:0:${fromMs}`;
}

/** @returns null if `text` is no {@link positionText} */
export function parsePosition(text: string): StreamPosition | null {
  if (!/^\d{1,15}:\d{1,15}:\d{1,15}$/.test(text)) return null;
  const [streamId, after, timeMs] = text.split(':').map(Number);
  if (streamId === 0 && after === 0) return { streamId, after, fromMs: timeMs };
  return { streamId, after, fromMs: 0, atMs: timeMs };
}
