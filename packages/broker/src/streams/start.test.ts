import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseStart } from './start.ts';

test('a start is a word, an offset, a time ago, an ISO time or a Unix time', () => {
  const noon = Date.UTC(2026, 4, 1, 12);
  const starts = {
    earliest: 'earliest',
    latest: 'latest',
    'offset:17': { offset: 17 },
    '-90s': { timeMs: noon - 90_000 },
    '-2h': { timeMs: noon - 7_200_000 },
    '-7d': { timeMs: noon - 604_800_000 },
    '2026-05-01T12:00:00Z': { timeMs: noon },
    '2026-05-01T12:00': { timeMs: noon },
    '2026-05-01T14:00:00.5+02:00': { timeMs: noon + 500 },
    '2026-05-01': { timeMs: noon - 43_200_000 },
    1: { timeMs: 0 },
    17: { timeMs: 0 },
    5000000: { timeMs: 5000 },
    86400000000: { timeMs: 86_400_000 },
    [`${noon}999`]: { timeMs: noon },
    [noon / 1000]: { timeMs: noon },
    [`${noon / 1000}.25`]: { timeMs: noon + 250 },
    [noon]: { timeMs: noon },
    [`${noon}999999`]: { timeMs: noon },
    0: { timeMs: 0 },
  };
  for (const [text, start] of Object.entries(starts))
    assert.deepEqual(parseStart(text, noon), start);
  for (const text of [
    '',
    '2h',
    '17.5',
    '-2',
    '-2w',
    'offset:',
    'offset:-1',
    '2026-02-30',
    '2026-13-01',
    'May 1',
  ]) {
    assert.equal(parseStart(text, noon), null, text);
  }
});
