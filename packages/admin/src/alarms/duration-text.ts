/** Says a length of time in a sentence. */

const units = [
  ['days', 86_400],
  ['hours', 3600],
  ['minutes', 60],
] as const;

/** Writes a duration in words, rounded up, in the largest unit that fits at least twice. */
export function durationText(seconds: number): string {
  const [unit, size] = units.find(([, one]) => seconds >= 2 * one) ?? ['seconds', 1];
  return seconds <= 1 ? 'a second' : `${Math.ceil(seconds / size)} ${unit}`;
}
