/** Takes a topic filter apart without validating it again. */
import type { ParsedFilter } from '@godwit/protocol';

const sharePrefix = '$share/';

/** The result of `parseTopicFilter` for a filter that is known to be valid. */
export function splitFilter(text: string): ParsedFilter {
  const hasWildcard = text.endsWith('#') || text.includes('+');
  if (!text.startsWith(sharePrefix)) return { filter: text, share: null, hasWildcard };
  const end = text.indexOf('/', sharePrefix.length);
  return { filter: text.slice(end + 1), share: text.slice(sharePrefix.length, end), hasWildcard };
}
