import assert from 'node:assert/strict';
import { test } from 'node:test';
import { heldInMemory } from '@godwit/testkit/held-in-memory';
import { Line } from './line.ts';

test('items leave from anywhere, and may come again as the last', () => {
  const line = new Line<number>();
  for (let item = 0; item < 5; item += 1) line.add(item);
  assert.equal(line.peek(), 0);
  line.delete(0);
  line.add(0);
  line.delete(2);
  line.unshift([4]);
  assert.deepEqual([line.peek(), line.size], [4, 4]);
  assert.deepEqual([...line], [4, 1, 3, 0]);
  for (const item of line) line.delete(item);
  assert.equal(line.peek(), undefined);
});

test('what has left is collected, also where nobody looks for the first item', async () => {
  const line = new Line<object>();
  const left: WeakRef<object>[] = [];
  for (let count = 0; count < 1_000; count += 1) {
    const item = {};
    line.add(item);
    left.push(new WeakRef(item));
    if (count >= 10) line.delete(left[count - 10].deref()!);
  }
  assert.ok((await heldInMemory(left)) < 100);
});
