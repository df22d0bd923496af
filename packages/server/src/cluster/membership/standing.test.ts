import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { type Candidate, standingOf, takeoverDelayMs } from './standing.ts';

test("a node's worst sign names its standing", () => {
  const none = { isDraining: false, isStopping: false, isOutvoted: false, hasLostTerm: false };
  const well = { ...none, distrustedUntilMs: 100, instance: 'other' };
  for (const [changes, standing] of [
    [{}, 'fit'],
    [{ distrustedUntilMs: 101 }, 'distrusted'],
    [{ distrustedUntilMs: 101, hasLostTerm: true }, 'reluctant'],
    [{ isDraining: true }, 'reluctant'],
    [{ isStopping: true }, 'reluctant'],
    [{ isOutvoted: true }, 'reluctant'],
    [{ isDraining: true, instance: 'own' }, 'setAside'],
  ] as const) {
    const signs = { ...well, ...changes };
    const firstRecord = () => ({ aside: signs });
    const node = { instance: 'own', door: signs, peers: signs, firstRecord };
    equal(standingOf(node, [well, signs], 100), standing, JSON.stringify(changes));
  }
});

test('candidates claim a new home in the same order as one that has run', () => {
  const best = { standing: 'fit', isPreferred: true, isShortOfMemory: false } as const;
  const candidates: Partial<Candidate>[] = [
    {},
    { standing: 'distrusted' },
    { isPreferred: false },
    { standing: 'reluctant' },
    { standing: 'setAside' },
    { standing: 'reluctant', isShortOfMemory: true },
  ];
  const seconds = (isNewHome: boolean): number[] =>
    candidates.map(one => takeoverDelayMs({ ...best, isNewHome, ...one }) / 1000);
  deepEqual(seconds(false), [0, 0, 1.5, 3, 7, 8]);
  deepEqual(seconds(true), [0, 0, 10, 11.5, 15.5, 16.5]);
});
