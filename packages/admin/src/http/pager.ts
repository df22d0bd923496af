/**
 * Cuts long lists into pages without keeping the broker from its work. A page by offset walks the
 * list from its start. A page by cursor continues the walk of the page before.
 */
import { type Clock, systemRandom, type Timer } from '@godwit/runtime';
import { Problem } from './problem.ts';

/** Items that are looked at before other work goes first. */
const itemsAtOnce = 5_000;
/** Upper bound on open cursors; one more closes the oldest. */
const cursorsMax = 64;
/** Upper bound on searches that run at once; one more ends the oldest. */
const searchesMax = 4;
const cursorLifeMs = 300_000;
/** A page ends with the item that brings it to this weight. */
const weightMax = 10_000;

export interface PageQuery {
  readonly limit: number;
  readonly offset: number;
  /** `start`, or the cursor of the previous page. */
  readonly cursor?: string | undefined;
}

export interface List<T> {
  /** Tells this list from all others, so that a cursor cannot be used for another one. */
  readonly name: string;
  /** May yield null for an item that it has skipped. */
  items(): Iterable<T | null>;
  isWanted?(item: T): boolean;
  /** The extra work of testing an item, counted in usual items. */
  readonly costOf?: ((item: T) => number) | undefined;
  /** For a list whose items can be large: the number of things that an item holds. */
  weightOf?(item: T): number;
  /** The walk is a search, which newer searches may end. */
  readonly isSearch?: boolean;
  /** Counts the items; called once for each walk, before `items`. */
  count?(): Promise<number>;
}

export interface Page<T> {
  readonly items: readonly T[];
  /** `offset` of the next page; null after the last. */
  readonly next: number | null;
  /** Present if the query has a cursor; null after the last page. */
  readonly cursor?: string | null;
  readonly total?: number;
  /** Some items could not be read in time, so `total` is a lower bound. */
  readonly isPartial?: boolean;
}

interface Walk<T> {
  /** The list's name and the filters of the query. */
  readonly key: string;
  readonly iterator: Iterator<T | null>;
  readonly counted: Pick<Page<T>, 'total'>;
  /** The item that was read to find out whether another page follows. */
  readonly ahead: T[];
  readonly offset: number;
}

export class Pager {
  readonly #clock: Clock;
  /** By cursor, oldest first. */
  readonly #walks = new Map<string, Walk<unknown> & { readonly expiry: Timer }>();
  /** The numbers of the searches that wait for their next turn. */
  readonly #searches = new Set<number>();
  #lastNumber = 0;
  readonly #countsAtEnd: boolean;
  #isClosed = false;

  /** @param countsAtEnd whether the last page of every list has a `total` */
  constructor(clock: Clock, countsAtEnd = false) {
    this.#countsAtEnd = countsAtEnd;
    this.#clock = clock;
  }

  /** @throws Problem if the cursor is used up, has expired or belongs to another query */
  async page<T>(list: List<T>, { limit, offset, cursor, ...filters }: PageQuery): Promise<Page<T>> {
    const key = JSON.stringify([list.name, filters]);
    const isNew = cursor === undefined || cursor === 'start';
    const walk = isNew ? await newWalk(list, key, offset) : this.#resume<T>(cursor, key);
    const items = walk.ahead;
    let toSkip = isNew ? offset : 0;
    let weight = items.length === 0 ? 0 : (list.weightOf?.(items[0]) ?? 0);
    if (weight >= weightMax) limit = 1;
    const number = ++this.#lastNumber;
    for (let work = 1; items.length <= limit; work += 1) {
      if (work >= itemsAtOnce) {
        work = 0;
        await (list.isSearch ? this.#pauseSearch(number, walk) : this.#pause());
      }
      const { done, value } = walk.iterator.next();
      if (done) break;
      if (value !== null) work += list.costOf?.(value) ?? 0;
      if (value === null || list.isWanted?.(value) === false) continue;
      if (toSkip > 0) toSkip -= 1;
      else {
        weight += list.weightOf?.(value) ?? 0;
        items.push(value);
        if (weight >= weightMax) limit = Math.min(limit, items.length);
      }
    }
    const ahead = items.splice(limit);
    const next = ahead.length === 0 ? null : walk.offset + limit;
    const end = this.#countsAtEnd &&
      next === null && { total: walk.offset - toSkip + items.length };
    const page = { items, next, ...end, ...walk.counted };
    if (cursor === undefined) {
      walk.iterator.return?.();
      return page;
    }
    return { ...page, cursor: next === null ? null : this.#keep({ ...walk, ahead, offset: next }) };
  }

  close(): void {
    this.#isClosed = true;
    for (const cursor of this.#walks.keys()) this.#drop(cursor);
  }

  #pause(): Promise<void> {
    return new Promise(next => this.#clock.defer(next));
  }

  /** @throws Problem if newer searches have taken the place of this one */
  async #pauseSearch(number: number, walk: Walk<unknown>): Promise<void> {
    const searches = this.#searches.add(number);
    if (searches.size > searchesMax) searches.delete(Math.min(...searches));
    await this.#pause();
    if (searches.delete(number)) return;
    walk.iterator.return?.();
    throw new Problem(503, `${searchesMax} newer searches are running; try again`, 1);
  }

  #resume<T>(cursor: string, key: string): Walk<T> {
    const walk = this.#walks.get(cursor);
    if (walk === undefined) {
      throw new Problem(
        409,
        'the cursor is used up or has expired; continue with cursor=start and offset',
      );
    }
    if (walk.key !== key) throw new Problem(400, 'the cursor belongs to another list or filter');
    this.#walks.delete(cursor);
    walk.expiry.cancel();
    return walk as Walk<T>;
  }

  #keep(walk: Walk<unknown>): string {
    const cursor = `${systemRandom.uint32().toString(36)}-${systemRandom.uint32().toString(36)}`;
    const [oldest] = this.#walks.keys();
    if (this.#walks.size >= cursorsMax) this.#drop(oldest);
    const expiry = this.#clock.after(cursorLifeMs, () => this.#drop(cursor));
    this.#walks.set(cursor, { ...walk, expiry });
    if (this.#isClosed) this.#drop(cursor);
    return cursor;
  }

  #drop(cursor: string): void {
    const walk = this.#walks.get(cursor);
    this.#walks.delete(cursor);
    walk?.expiry.cancel();
    walk?.iterator.return?.();
  }
}

async function newWalk<T>(list: List<T>, key: string, offset: number): Promise<Walk<T>> {
  const counted = list.count === undefined ? {} : { total: await list.count() };
  const iterator = list.items()[Symbol.iterator]();
  return { key, iterator, counted, ahead: [], offset };
}
