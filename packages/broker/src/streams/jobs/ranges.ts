/** Sorted ranges of finished numbers, as a reader's mark stores them. */
import type { OutboundProgress } from '../../format/progress-mark.ts';

export type Ranges = OutboundProgress['done'];

/** Upper bound on the ranges that an operator's removals of single messages may make. */
const rangesMax = 1000;

export function isInRanges(ranges: Ranges, number: number): boolean {
  return ranges.some(([from, to]) => number >= from && number <= to);
}

export function countOf(ranges: Ranges): number {
  return ranges.reduce((sum, [from, to]) => sum + to - from + 1, 0);
}

/** The parts of the ranges above `number`. */
export function rangesAbove(ranges: Ranges, number: number): Ranges {
  return ranges
    .filter(([, to]) => to > number)
    .map(([from, to]) => [Math.max(from, number + 1), to]);
}

/** Adds a number that is in no range. @throws RangeError if that makes too many ranges */
export function withNumber(ranges: Ranges, number: number): Ranges {
  const from = ranges.find(range => range[1] === number - 1)?.[0] ?? number;
  const to = ranges.find(range => range[0] === number + 1)?.[1] ?? number;
  if (from === to && ranges.length >= rangesMax) {
    throw new RangeError(
      `offset: removals have left ${rangesMax} gaps already; deal with the oldest entries first`,
    );
  }
  const others = ranges.filter(range => range[1] < from || range[0] > to);
  return [...others, [from, to] as const].sort((a, b) => a[0] - b[0]);
}
