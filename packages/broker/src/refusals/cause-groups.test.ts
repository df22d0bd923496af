import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { causeIdOf, EvictedRefusals } from './cause-groups.ts';

const entry = {
  kind: 'connect',
  cause: 'a',
  clientId: 'c',
  address: '',
  detail: '',
  count: 1,
  firstAtMs: 1,
  lastAtMs: 1,
};

test('the counts of evicted refusals are bounded, and the cause that rested longest goes first', () => {
  const evicted = new EvictedRefusals();
  const clientsOf = (cause: string): number => evicted.spreadOf(`connect ${cause}`, [], 0).clients;
  for (let at = 0; at <= 100; at += 1) evicted.add({ ...entry, cause: `c${at}` });
  deepEqual(['c0', 'c1', 'c100'].map(clientsOf), [0, 1, 1]);
  for (let at = 0; at < 51_000; at += 1) evicted.add({ ...entry, clientId: `${at}` });
  deepEqual(['c100', 'a'].map(clientsOf), [0, 50_000]);
  equal(evicted.spreadOf('connect a', [], 0).count, 51_000);
});

test('a shared rule is a cause of its own, but the users’ own rules are one cause', () => {
  const idsOf = (source: 'user' | 'file' | 'rule-set'): number =>
    new Set(['a', 'b'].map(place => causeIdOf({ ...entry, rulePlace: { source, place } }))).size;
  deepEqual([idsOf('file'), idsOf('rule-set'), idsOf('user')], [2, 2, 1]);
});
