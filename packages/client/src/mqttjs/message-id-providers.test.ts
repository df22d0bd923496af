import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  DefaultMessageIdProvider,
  isBuiltInProvider,
  UniqueMessageIdProvider,
} from './message-id-providers.ts';

test('the default provider starts again after 65,535', () => {
  const provider = new DefaultMessageIdProvider();
  const ids = Array.from({ length: 65_536 }, () => provider.allocate());
  assert.deepEqual([ids[0], ...ids.slice(-2), provider.getLastAllocated()], [1, 65_535, 1, 1]);
});

test('the unique provider skips identifiers in use, and runs out', () => {
  const provider = new UniqueMessageIdProvider();
  assert.deepEqual(
    [provider.register(1), provider.register(1), provider.allocate()],
    [true, false, 2],
  );
  for (let id = 3; id <= 65_535; id++) provider.allocate();
  assert.equal(provider.allocate(), null);
  provider.deallocate(7);
  assert.deepEqual([provider.allocate(), provider.getLastAllocated()], [7, 7]);
  provider.clear();
  assert.equal(provider.register(7), true);
});

test('a subclass does not count as built in', () => {
  class Custom extends UniqueMessageIdProvider {}
  const providers = [new DefaultMessageIdProvider(), new UniqueMessageIdProvider(), new Custom()];
  assert.deepEqual(providers.map(isBuiltInProvider), [true, true, false]);
});
