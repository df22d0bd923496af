/** Draws a series through the lowest and the highest value of each step, so that no spike is lost. */

type Point = Readonly<Record<'min' | 'minAtMs' | 'max' | 'maxAtMs', number>>;

export interface Extremes {
  /** Wall time in seconds, ascending. */
  readonly times: readonly number[];
  readonly values: readonly number[];
}

export function extremesOf(points: readonly Point[]): Extremes {
  const samples = points
    .flatMap(({ min, minAtMs, max, maxAtMs }) =>
      min === max && minAtMs === maxAtMs
        ? [[minAtMs, min]]
        : [
            [minAtMs, min],
            [maxAtMs, max],
          ],
    )
    .sort(([a], [b]) => a - b);
  const times: number[] = [];
  // Two values of one millisecond each need their own time.
  for (const [atMs] of samples) times.push(Math.max(atMs / 1000, (times.at(-1) ?? 0) + 0.0001));
  return { times, values: samples.map(([, value]) => value) };
}
