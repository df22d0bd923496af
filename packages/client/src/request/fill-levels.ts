/** Derives the topic of a response from the topic of its request. */

/** Replaces each level `+` of `pattern` with the level that `topic` has at that position. */
export function fillLevels(pattern: string, topic: string): string {
  const levels = topic.split('/');
  return pattern
    .split('/')
    .map((level, at) => (level === '+' ? (levels[at] ?? level) : level))
    .join('/');
}
