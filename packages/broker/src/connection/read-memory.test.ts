import { equal, notEqual } from 'node:assert/strict';
import { suite, test } from 'node:test';
import { ReadMemory } from './read-memory.ts';

suite('ReadMemory', () => {
  test('a block is used again for what fits in it by half at least', () => {
    const memory = new ReadMemory();
    const block = memory.take(10_000);
    equal(block.length, 16_384);
    memory.give(block);
    notEqual(memory.take(8_192), block);
    equal(memory.take(8_193), block);
    notEqual(memory.take(8_193), block);
  });

  test('what is small, or larger than most packets, is not kept', () => {
    const memory = new ReadMemory();
    for (const size of [1, 100, 128, 2 ** 20 + 1, 2 ** 21]) {
      const block = memory.take(size);
      equal(block.length, size);
      memory.give(block);
      notEqual(memory.take(size), block);
    }
  });

  test('no more than 8 MiB are kept', () => {
    const memory = new ReadMemory();
    const blocks = Array.from({ length: 10 }, () => memory.take(2 ** 20));
    for (const block of blocks) memory.give(block);
    const again = new Set(Array.from({ length: 10 }, () => memory.take(2 ** 20)));
    equal(blocks.filter(block => again.has(block)).length, 8);
  });
});
