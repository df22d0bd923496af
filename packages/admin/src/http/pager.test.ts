import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '@godwit/runtime';
import { Fixture } from '@godwit/testkit/fixture';
import { type Page, Pager } from './pager.ts';

test('searches pause after a costly item, and a fifth search ends the oldest', async () => {
  const pager = new Pager(systemClock);
  const list = { name: 'search', items: () => [1, 2, 3], isSearch: true, costOf: () => 5000 };
  const searches = Array.from({ length: 5 }, () =>
    pager.page(list, { limit: 10, offset: 0 }).then(
      ({ items }) => items.length,
      ({ status }) => status,
    ),
  );
  deepEqual(await Promise.all(searches), [503, 3, 3, 3, 3]);
});

test('a page of large items ends early, and the next one continues there', async () => {
  const pager = new Pager(systemClock);
  const list = { name: 'audit', items: () => [1, 6000, 6000, 2, 3], weightOf: (n: number) => n };
  const first = await pager.page(list, { limit: 10, offset: 0 });
  deepEqual(first, { items: [1, 6000, 6000], next: 3 });
  deepEqual(await pager.page(list, { limit: 10, offset: 3 }), { items: [2, 3], next: null });
});

test('a page by cursor ends where the page by offset ends, also after a large first item', async t => {
  const pager = new Pager(systemClock);
  new Fixture(t).defer(() => pager.close());
  const weights = [10_000, 6000, 6000, 12_000, 2, 3];
  const list = { name: 'audit', items: () => weights, weightOf: (n: number) => n };
  const pages = [];
  for (let cursor: string | null | undefined = 'start'; cursor;) {
    const page: Page<number> = await pager.page(list, { limit: 10, offset: 0, cursor });
    pages.push(page.items);
    cursor = page.cursor;
  }
  deepEqual(pages, [[10_000], [6000, 6000], [12_000], [2, 3]]);
});

test('a walk pauses once in 5,000 items, and a search that is ended closes its list', async t => {
  const defer = t.mock.fn(systemClock.defer);
  const pager = new Pager({ ...systemClock, defer });
  let closed = 0;
  function* items() {
    try {
      yield* Array(12_000).fill(null);
    } finally {
      closed += 1;
    }
  }
  const search = () =>
    pager.page({ name: 'search', items, isSearch: true }, { limit: 1, offset: 0 });
  await search();
  deepEqual(defer.mock.callCount(), 2);
  await Promise.allSettled(Array.from({ length: 5 }, search));
  deepEqual(closed, 6);
});
