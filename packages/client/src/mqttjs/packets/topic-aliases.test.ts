import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TopicAliases } from './topic-aliases.ts';

test('a number stands for the topic that it was given with last', () => {
  const aliases = new TopicAliases();
  assert.equal(aliases.topicOf('a', undefined), 'a');
  assert.equal(aliases.topicOf('a', 1), 'a');
  assert.equal(aliases.topicOf('', 1), 'a');
  assert.equal(aliases.topicOf('b', 1), 'b');
  assert.equal(aliases.topicOf('', 1), 'b');
  assert.throws(() => aliases.topicOf('', 2), /Unregistered Topic Alias/);
  for (const alias of [0, 65_536, 1.5]) assert.throws(() => aliases.topicOf('a', alias), /range/);
});
