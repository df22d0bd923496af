import { deepEqual, equal } from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { Page } from '../api/answers.ts';
import { PagedRows } from './paged-rows.ts';

suite('PagedRows', () => {
  /** A list of numbers, and which offsets were asked for. */
  function numbers(total: number): { rows: PagedRows<number>; asked: number[] } {
    const asked: number[] = [];
    const load = async (offset: number, limit: number): Promise<Page<number>> => {
      asked.push(offset);
      const items = Array.from({ length: Math.min(limit, total - offset) }, (_, at) => offset + at);
      return { items, next: null, total };
    };
    return { rows: new PagedRows(load), asked };
  }

  test('fetches the pages that are in sight, once', async () => {
    const { rows, asked } = numbers(100_000);
    await rows.show(0, 40);
    await rows.show(10, 50);
    equal(rows.total, 100_000);
    await rows.show(50_095, 50_103);
    deepEqual(asked, [0, 50_000, 50_100]);
    const shown = rows.slice(50_095, 50_103).map(([at, row]) => [at, row]);
    deepEqual(
      shown,
      Array.from({ length: 8 }, (_, at) => [50_095 + at, 50_095 + at]),
    );
  });

  test('follows cursors while scrolling down, and replaces an expired one', async () => {
    const asked: string[] = [];
    const rows = new PagedRows(async (offset, limit, _signal, cursor) => {
      asked.push(`${offset} ${cursor ?? '-'}`);
      if (cursor === 'to300') throw new Error('expired');
      return {
        items: [offset],
        next: offset + limit,
        cursor: cursor && `to${offset + limit}`,
        total: 1000,
      };
    });
    for (const from of [0, 100, 200, 300]) await rows.show(from, from + 1);
    await rows.refresh();
    deepEqual(asked, ['0 -', '100 start', '200 to200', '300 to300', '300 start', '300 -']);
  });

  test('ends where the list does', async () => {
    const { rows, asked } = numbers(3);
    await rows.show(0, 40);
    deepEqual(asked, [0]);
    equal(rows.slice(0, 40).length, 3);
  });

  test('forgets what was looked at longest ago', async () => {
    const { rows } = numbers(100_000);
    for (let from = 0; from < 2_100; from += 100) await rows.show(from, from + 1);
    equal(rows.slice(0, 1).length, 0);
    equal(rows.slice(100, 101).length, 1);
  });

  test('grows with what comes, where nobody counts', async () => {
    const rows = new PagedRows(async (offset, limit) => {
      const items = Array.from({ length: Math.min(limit, 250 - offset) }, (_, at) => offset + at);
      return { items, next: offset + limit < 250 ? offset + limit : null };
    });
    await rows.show(0, 40);
    deepEqual([rows.length, rows.total], [200, undefined]);
    await rows.show(100, 140);
    deepEqual([rows.length, rows.total], [300, undefined]);
    await rows.show(200, 240);
    deepEqual([rows.length, rows.total], [250, 250]);
  });

  test('ends where the broker hands over no more', async () => {
    const load = async (): Promise<Page<number>> => ({ items: [1], next: 100, total: 100_000 });
    const rows = new PagedRows(load, 10_000);
    await rows.show(0, 40);
    deepEqual([rows.length, rows.total], [10_000, 100_000]);
  });

  test('says why a page did not come, and that it did afterwards', async () => {
    let isDown = true;
    const rows = new PagedRows(async () => {
      if (isDown) throw new Error('down');
      return { items: [1], next: null, total: 1 };
    });
    await rows.show(0, 1);
    equal(rows.error, 'down');
    isDown = false;
    await rows.refresh();
    equal(rows.error, undefined);
    equal(rows.total, 1);
  });
});
