import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { PackedUsers } from './packed-users.ts';

function packedOf(users: Iterable<readonly [string, string]>): PackedUsers {
  const packed = new PackedUsers();
  for (const [name, json] of users) packed.set(name, Buffer.from(json));
  return packed;
}

function numbered(count: number): [string, string][] {
  return Array.from({ length: count }, (_, at) => [`user${at}`, '{}']);
}

test('packed users act as a Map does, also for a walk during changes', () => {
  const [packed, model] = [new PackedUsers(), new Map<string, string>()];
  const names = [...'abcdefgü€', '\ufeffa', 'x'.repeat(65_535)];
  let seed = 1;
  const below = (end: number): number => {
    seed = (seed * 48_271) % 0x7fffffff;
    return seed % end;
  };
  let [walk, expected] = [packed.names(), model.keys()];
  for (let step = 0; step < 2000; step += 1) {
    const name = names[below(names.length)];
    const json = below(3) === 0 ? null : `"${'v'.repeat(below(40) === 0 ? 300_000 : below(300))}"`;
    packed.set(name, json === null ? null : Buffer.from(json));
    if (json === null) model.delete(name);
    else model.set(name, json);
    const { done, value } = walk.next();
    equal(value, expected.next().value);
    if (done) [walk, expected] = [packed.names(), model.keys()];
    else equal(Buffer.from(packed.get(value)!).toString(), model.get(value));
  }
  const fresh = packedOf([...model].reverse());
  deepEqual([packed.size, packed.bytes], [model.size, fresh.bytes]);
  deepEqual(packed.digests.list(), fresh.digests.list());
});

test('a walk goes on after a large table was emptied', () => {
  const packed = packedOf(numbered(3000));
  const walk = packed.names().drop(2500);
  walk.next();
  for (const name of packed.names()) packed.set(name, null);
  packed.set('late', Buffer.from('{}'));
  deepEqual([...walk], ['late']);
});

test('a name that cannot be stored finds no other user', () => {
  const longest = 'x'.repeat(65_535);
  const packed = packedOf([longest, '\ufffd'].map(name => [name, '{}']));
  for (const name of [`${longest}x`, `${longest}😀😀`, '\ud800', '']) equal(packed.get(name), null);
});

test('a change shows in the digest of its own bucket only', () => {
  const packed = packedOf(numbered(3000));
  const before = packed.digests.list();
  packed.set('user7', Buffer.from('[]'));
  const differing = packed.digests.list().flatMap((one, at) => (one === before[at] ? [] : at));
  // Homes of different versions must agree on this number.
  deepEqual(differing, [90]);
  const names = [...packed.names(new Set(differing))];
  equal(names.includes('user7') && names.length < 12, true);
});
