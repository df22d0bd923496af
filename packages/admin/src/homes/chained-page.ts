/**
 * Pages through the lists of all homes, one home after the other. Each home skips its own items, so
 * only the page itself travels. The cursor names a home and contains that home's cursor.
 */
import type { Page, PageQuery } from '../http/pager.ts';
import { Problem } from '../http/problem.ts';
import { NoAnswer } from './home-calls.ts';
import { type HomeRequest, isNotFound, sumOf } from './home-request.ts';

interface Start {
  readonly home: number;
  readonly cursor: string | undefined;
  /** The page's position in the whole list. */
  readonly offset: number;
  readonly skip: number;
  readonly total: number | undefined;
  /** The length of each home's list, if it was just counted. */
  readonly counts?: ReadonlyMap<number, number>;
}

const noItems: Page<object> = { items: [], next: null, total: 0 };

/** @param isCounted whether the list has a `total`, which a page with the limit 0 reports */
export async function chainedPage(
  request: HomeRequest<PageQuery>,
  isCounted = false,
): Promise<Page<object>> {
  const { limit, cursor: given } = request.input.query;
  const start =
    given === undefined || given === 'start' ? await newStart(request, isCounted) : parsed(given);
  const { offset, total, counts } = start;
  const fresh = given && 'start';
  const items: object[] = [];
  const notFound: Problem[] = [];
  let { skip } = start;
  for (const home of request.homes.filter(one => one >= start.home && !request.missing.has(one))) {
    const count = counts?.get(home) ?? Number.POSITIVE_INFINITY;
    if (count <= skip) {
      skip -= count;
      continue;
    }
    const room = limit - items.length;
    // A full page only has to find out whether another item follows.
    const cursor = room === 0 ? undefined : home === start.home ? start.cursor : fresh;
    const page = await pageAt(request, home, { limit: room, offset: skip, cursor }, notFound);
    items.push(...page.items.map(item => ({ ...item, home })));
    if (page.next !== null) {
      const next = offset + limit;
      return {
        items,
        next,
        total,
        cursor: fresh && [home, next, total, page.cursor ?? fresh].join('.'),
      } as Page<object>;
    }
    skip = Math.max(0, skip - (page.total ?? 0));
  }
  if (notFound.length === request.homes.length) throw notFound[0];
  return { items, next: null, total, cursor: fresh && null } as Page<object>;
}

async function pageAt(
  request: HomeRequest<PageQuery>,
  home: number,
  query: PageQuery,
  notFound: Problem[],
): Promise<Page<object>> {
  try {
    return await request.at(home, query);
  } catch (error) {
    if (error instanceof NoAnswer) request.missing.add(home);
    else if (isNotFound(error)) notFound.push(error);
    else throw error;
    return noItems;
  }
}

async function newStart(request: HomeRequest<PageQuery>, isCounted: boolean): Promise<Start> {
  const { offset, cursor } = request.input.query;
  const start = { home: 0, cursor, offset, skip: offset, total: undefined };
  if (!isCounted) return start;
  const answers = await request.all<{ total: number }>({ limit: 0, offset: 0, cursor: undefined });
  const counts = new Map(answers.map(({ home, value }) => [home, value.total]));
  return { ...start, counts, total: sumOf(answers, ({ value }) => value.total) };
}

function parsed(text: string): Start {
  const [, home, offset, total, cursor] = /^(\d+)\.(\d+)\.(\d*)\.(.+)$/.exec(text) ?? [];
  if (cursor === undefined)
    throw new Problem(409, 'the cursor is unknown; continue with cursor=start and offset');
  return {
    home: Number(home),
    cursor,
    offset: Number(offset),
    skip: 0,
    total: total === '' ? undefined : Number(total),
  };
}
