import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { topicOrder } from './topic-tree.ts';

test("topics are sorted by their numbers, and the broker's own come last", () => {
  deepEqual(['$SYS', 'room10', 'room2'].sort(topicOrder), ['room2', 'room10', '$SYS']);
});
