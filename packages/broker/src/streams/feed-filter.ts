/** Takes apart the filters `$stream/NAME[@START][/FILTER]` and `$queue/NAME[/FILTER]`. */

export interface FeedFilter {
  readonly kind: 'stream' | 'queue';
  readonly name: string;
  readonly start: string | undefined;
  /** FILTER with the mount point. */
  readonly topics: string | undefined;
  /**
   * The filter under which the session keeps the subscription. It has no start, so that subscribing
   * with another start moves the reader instead of adding one.
   */
  readonly filter: string;
}

const form = /^\$(stream|queue)\/([^/@]*)(?:@([^/]*))?(?:\/(.*))?$/s;

/** @returns null for a filter that begins with neither prefix */
export function parseFeedFilter(text: string, mountPoint: string): FeedFilter | null {
  const [, kind, name, start, rest] = form.exec(text) ?? [];
  if (kind !== 'stream' && kind !== 'queue') return null;
  const topics = rest === undefined ? undefined : mountPoint + rest;
  const tail = kind === 'stream' && topics !== undefined ? `/${topics}` : '';
  return { kind, name, start, topics, filter: `$${kind}/${name}${tail}` };
}

/** The filter under which a session would keep this subscription to a stream or queue. */
export function feedFilter(text: string, mountPoint: string): string | undefined {
  return parseFeedFilter(text, mountPoint)?.filter;
}
