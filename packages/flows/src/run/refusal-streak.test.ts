import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RefusalStreak } from './refusal-streak.ts';

for (const [title, acceptedKeys, refusedKeys, expected] of [
  ['a target that never accepts the only key', 0, 1, 100],
  ['a target that stops accepting all three keys', 3, 3, 100],
  ['a target that stops accepting many keys', 50, 50, 100],
  ['one refused key beside a silent one', 2, 1, null],
  ['one bad device among many', 50, 1, null],
] as const) {
  test(`${title}: ${expected ? `pause after ${expected} refusals` : 'no pause'}`, () => {
    const streak = new RefusalStreak();
    for (let key = 0; key < acceptedKeys; key += 1) streak.accepted(`${key}`);
    while (!streak.isLong && streak.length < 20_000) {
      streak.refused(`${streak.length % refusedKeys}`, streak.length + 1);
    }
    assert.equal(streak.isLong ? streak.length : null, expected);
    streak.accepted('0');
    assert.equal(streak.isLong, false);
  });
}
