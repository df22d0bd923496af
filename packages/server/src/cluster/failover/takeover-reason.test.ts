import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { type HomeSigns, type TakeoverReason, takeoverReason } from './takeover-reason.ts';

const well: HomeSigns = {
  phase: 'serving',
  isHeard: false,
  inTouchMs: 60_000,
  silentMs: 0,
  writableMs: 60_000,
  unlinkedMs: 0,
  isRefused: false,
};

const cases: readonly [string, Partial<HomeSigns>, TakeoverReason | null][] = [
  ['a short stall', { silentMs: 4_900 }, null],
  ['a long stall', { silentMs: 5_000 }, 'home is silent'],
  ['a stall during a recovery', { phase: 'recovering', silentMs: 4_900 }, null],
  ['a freeze during a recovery', { phase: 'recovering', silentMs: 5_000 }, 'home is silent'],
  [
    'a death during a recovery',
    { phase: 'recovering', silentMs: 1_500, isRefused: true },
    'home is gone',
  ],
  ['an election of the log servers', { silentMs: 9_000, writableMs: null }, null],
  ['just after an election', { silentMs: 9_000, writableMs: 1_000 }, null],
  [
    'a dead machine and an election',
    { silentMs: 9_000, writableMs: 0, unlinkedMs: 1 },
    'home is silent',
  ],
  ['this node has just been cut off', { silentMs: 14_900, unlinkedMs: 1, inTouchMs: 2_900 }, null],
  ['the last node, with late log servers', { silentMs: 15_000, inTouchMs: 0 }, 'home is silent'],
  ['a dead process', { silentMs: 1_500, isRefused: true }, 'home is gone'],
  ['only this node cannot link', { unlinkedMs: 60_000, isRefused: true }, null],
  [
    'a broken link and an election',
    { silentMs: 9_000, writableMs: 0, unlinkedMs: 1, isHeard: true },
    null,
  ],
  ['a home that has handed over', { phase: 'released' }, 'no home'],
  ['an interrupted adoption', { phase: 'adopting', silentMs: 60_000 }, null],
];

for (const [name, signs, expected] of cases) {
  test(`${name}: ${expected ?? 'no takeover'}`, () => {
    equal(takeoverReason({ ...well, ...signs }, 5_000), expected);
  });
}
