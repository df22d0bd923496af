/** Caches the pages of a long list, fetching each when it scrolls into view. */
import { BoundedMap } from '@godwit/runtime/internal';
import { signal } from '@preact/signals';
import type { Page } from '../api/answers.ts';

export const rowsOfPage = 100;
/** Upper bound on rows, because browsers limit the height of a page. */
const drawnMax = 300_000;
/** Upper bound on cached pages. The least recently viewed is evicted first. */
const pagesMax = 20;

export type LoadRows<T> = (
  offset: number,
  limit: number,
  signal: AbortSignal,
  cursor?: string,
) => Promise<Page<T>>;

/** Whether a page and its total may lack the items of a home. */
export function isPartial(page: Pick<Page<unknown>, 'items' | 'isPartial'>): boolean {
  return page.isPartial === true || 'missingHomes' in page;
}

export class PagedRows<T> {
  readonly #load: LoadRows<T>;
  readonly #rowsMax: number;
  /** Cached pages by number, most recently viewed last. */
  readonly #pages = new BoundedMap<number, readonly T[]>(pagesMax);
  readonly #version = signal(0);
  readonly #request = new AbortController();
  readonly #loading = new Set<number>();
  /** Rows that can be fetched, as far as it is known. */
  #length: number | undefined;
  #total: number | undefined;
  #isPartial = false;
  #error: string | undefined;
  #inSight: readonly number[] = [0];
  /** The cursor that the last new page came with, and the page that it leads to. */
  #ahead: readonly [page: number, cursor: string] | undefined;

  /** @param rowsMax the most rows that the broker returns */
  constructor(load: LoadRows<T>, rowsMax = drawnMax) {
    this.#load = load;
    this.#rowsMax = rowsMax;
  }

  /**
   * The number of fetchable rows: the total or, if the broker gives none, one page more than is
   * loaded. Undefined until the first response.
   */
  get length(): number | undefined {
    this.#version.value;
    return this.#length;
  }

  /** The total row count; undefined while unknown. */
  get total(): number | undefined {
    this.#version.value;
    return this.#total;
  }

  /** A home has not answered the last request, so there may be more rows. */
  get isPartial(): boolean {
    this.#version.value;
    return this.#isPartial;
  }

  /** Any one of the loaded rows. */
  get example(): T | undefined {
    return [...this.#pages.values()][0]?.at(-1);
  }

  /** The error of the last page request. */
  get error(): string | undefined {
    this.#version.value;
    return this.#error;
  }

  /** The loaded rows in an index range, with their indexes. */
  slice(from: number, to: number): (readonly [at: number, row: T])[] {
    this.#version.value;
    const rows: (readonly [number, T])[] = [];
    for (let at = from; at < Math.min(to, this.#length ?? 0); at += 1) {
      const row = this.#pages.get(Math.floor(at / rowsOfPage))?.[at % rowsOfPage];
      if (row !== undefined) rows.push([at, row]);
    }
    return rows;
  }

  /** Fetches the missing rows between two indexes. */
  async show(from: number, to: number): Promise<void> {
    const first = Math.floor(from / rowsOfPage);
    const last = Math.floor(Math.min(to, (this.#length ?? 1) - 1) / rowsOfPage);
    this.#inSight = Array.from({ length: Math.max(1, last - first + 1) }, (_, at) => first + at);
    await Promise.all(this.#inSight.filter(at => !this.#pages.has(at)).map(at => this.#fetch(at)));
  }

  /** Refetches the visible pages. */
  readonly refresh = async (): Promise<void> => {
    await Promise.all(this.#inSight.map(at => this.#fetch(at)));
  };

  /** Aborts fetching. */
  stop(): void {
    this.#request.abort();
  }

  #count(end: number, next: number | null, total: number | undefined): void {
    const known = Math.max(end + rowsOfPage, this.#length ?? 0);
    this.#total = total ?? (next === null ? end : undefined);
    this.#length = Math.min(this.#total ?? known, this.#rowsMax);
  }

  /** Scrolling down follows cursors. The first page, jumps and refreshes go by offset. */
  async #loadPage(at: number): Promise<Page<T>> {
    const load = (cursor?: string): Promise<Page<T>> =>
      this.#load(at * rowsOfPage, rowsOfPage, this.#request.signal, cursor);
    if (this.#pages.has(at) || !this.#pages.has(at - 1)) return load();
    // A cursor may have expired.
    const page = await (this.#ahead?.[0] === at
      ? load(this.#ahead[1]).catch(() => load('start'))
      : load('start'));
    this.#ahead = page.cursor ? [at + 1, page.cursor] : undefined;
    return page;
  }

  async #fetch(at: number): Promise<void> {
    const { signal: stopped } = this.#request;
    if (this.#loading.has(at) || stopped.aborted) return;
    this.#loading.add(at);
    try {
      const offset = at * rowsOfPage;
      const page = await this.#loadPage(at);
      const { items, next, total } = page;
      this.#isPartial = isPartial(page);
      this.#pages.set(at, items);
      this.#count(offset + items.length, next, total);
      this.#error = undefined;
    } catch (error) {
      this.#error = (error as Error).message;
    }
    this.#loading.delete(at);
    if (!stopped.aborted) this.#version.value += 1;
  }
}
