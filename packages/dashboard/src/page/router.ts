/** Hash routing: path and query follow the `#`, so the dashboard works under any proxy path. */
import { computed, type ReadonlySignal, signal } from '@preact/signals';
import { type Query, queryText } from './format/query.ts';

export interface Place {
  /** As `/clients`. */
  readonly path: string;
  readonly query: URLSearchParams;
}

const hash = signal(location.hash);

addEventListener('hashchange', () => {
  hash.value = location.hash;
});

export const place: ReadonlySignal<Place> = computed(() => {
  const [path, query] = hash.value.replace(/^#/, '').split('?', 2);
  return { path: path || '/', query: new URLSearchParams(query) };
});

/** The address of a place, for links. */
export function linkTo(path: string, query: Query = {}): string {
  return `#${path}${queryText(query)}`;
}

export function goTo(path: string, query?: Query): void {
  location.hash = linkTo(path, query);
}

/** Changes the current query without adding a history entry. */
export function refine(changes: Query): void {
  const { path, query } = place.peek();
  const link = linkTo(path, { ...Object.fromEntries(query), ...changes });
  history.replaceState(null, '', link);
  hash.value = link;
}
