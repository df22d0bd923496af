import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Line } from './line.ts';

class Item {
  line: Line<Item> | undefined;
  previous: Item | undefined;
  next: Item | undefined;
  readonly name: number;

  constructor(name: number) {
    this.name = name;
  }
}

function lineOf(count: number): [Line<Item>, Item[]] {
  const line = new Line<Item>();
  const items = Array.from({ length: count }, (_, name) => new Item(name));
  for (const item of items) line.add(item);
  return [line, items];
}

const namesIn = (line: Line<Item>): number[] => Array.from(line, ({ name }) => name);

test('items leave from anywhere, and may come again as the first or the last', () => {
  const [line, items] = lineOf(6);
  line.add(items[0]);
  line.delete(items[2]);
  line.unshift([items[4], items[0]]);
  line.add(items[2]);
  assert.deepEqual([line.peek()?.name, line.size, namesIn(line)], [4, 6, [4, 0, 1, 3, 5, 2]]);
  for (const item of line) line.delete(item);
  assert.deepEqual([line.peek(), line.size], [undefined, 0]);
});

test('an item that has left holds no other, and a loop passes over it', () => {
  const [line, items] = lineOf(3);
  const other = new Line<Item>();
  const seen: number[] = [];
  for (const { name } of line) if (seen.push(name) === 1) other.add(items[1]);
  assert.deepEqual([seen, namesIn(line), namesIn(other)], [[0, 2], [0, 2], [1]]);
  line.delete(items[0]);
  assert.deepEqual(items[0], new Item(0));
});
