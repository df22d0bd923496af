import { deepEqual, equal } from 'node:assert/strict';
import { suite, test } from 'node:test';
import { SeededRandom } from '@godwit/testkit';
import { DeliveryList } from './delivery-list.ts';
import { DeliveryRows, rowBytes } from './delivery-rows.ts';
import { placeOf } from './stored-delivery.ts';

type Row = [number: number, at: number, place: number, size: number];

function rowsOf(list: DeliveryList): Row[] {
  const rows: Row[] = [];
  list.forEach((...row) => {
    rows.push(row);
  });
  return rows;
}

suite('DeliveryList', () => {
  test('is what an array of rows would be, whatever is added and removed', () => {
    const random = new SeededRandom(3);
    const list = new DeliveryList();
    let rows: Row[] = [];
    let number = 0;
    for (let step = 0; step < 400; step += 1) {
      const count = random.int(0, 120);
      const isAdding = random.int(0, 1) === 0;
      for (let i = 0; i < count; i += 1) {
        if (isAdding) {
          // Some numbers are left out, some by far.
          number += random.pick([1, 1, 1, 2, 70_000, 0x1_0000_0000]);
          const row: Row = [number, 2 * number, random.int(0, 0xffff_ffff), random.int(0, 999)];
          list.push(...row);
          rows.push(row);
        } else if (rows.length > 0) {
          deepEqual([list.number, list.at, list.place], rows[0].slice(0, 3));
          list.shift();
          rows.shift();
        }
      }
      equal(list.length, rows.length);
      equal(
        list.bytes,
        rows.reduce((sum, [, , , size]) => sum + size, 0),
      );
      if (step % 20 === 0) deepEqual(rowsOf(list), rows);
      if (step % 150 === 149) {
        list.clear();
        rows = [];
      }
    }
  });

  test('shares its pages with other lists, which reuse free rows and free empty pages', () => {
    const rows = new DeliveryRows();
    const lists = Array.from({ length: 4 }, () => new DeliveryList(rows));
    const expected = (place: number): Row[] =>
      Array.from({ length: 2048 }, (_, n) => [n, 2 ** 52 + n, place, 1]);
    for (let n = 0; n < 2048; n += 1)
      for (const [i, list] of lists.entries()) list.push(n, 2 ** 52 + n, i, 1);
    lists[1].clear();
    equal(rows.spareBytes, 1024 * rowBytes);
    for (const row of expected(1)) lists[1].push(...row);
    equal(rows.spareBytes, 0);
    deepEqual(lists.map(rowsOf), [0, 1, 2, 3].map(expected));
    for (const list of lists) list.clear();
    deepEqual([rows.length, rows.spareBytes], [0, 0]);
  });

  test('removes the rows that return to their groups, with their bytes', () => {
    const list = new DeliveryList();
    const [own, shared] = [placeOf(0, 1, false), placeOf(0, 1, true)];
    for (const [i, place] of [shared, own, shared, shared].entries())
      list.push(i + 1, 10 * (i + 1), place, 2 ** i);
    const released: number[] = [];
    const numbers = () => rowsOf(list).map(([number]) => number);
    list.removeReturned(3, at => released.push(at));
    deepEqual([numbers(), list.bytes, released], [[2, 4], 10, [10, 30]]);
    list.removeReturned(4, at => released.push(at));
    list.push(5, 50, own, 16);
    deepEqual([numbers(), list.bytes, released], [[2, 5], 18, [10, 30, 40]]);
  });

  test('sorts what was added out of order', () => {
    const list = new DeliveryList();
    for (const number of [5, 6, 2, 9, 1, 600, 3]) list.push(number, number * 10, number, 1);
    list.shift();
    list.sort();
    deepEqual(
      rowsOf(list).map(([number, at]) => [number, at]),
      [1, 2, 3, 6, 9, 600].map(number => [number, number * 10]),
    );
  });
});
