import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '@godwit/runtime';
import { ServerChoice } from './server-choice.ts';
import type { ServerPool } from './server-pool.ts';

function choiceAmong(names: readonly string[]): ServerChoice {
  const states = names.map(name => ({ name, url: name, error: null, isSlow: name === 'slow' }));
  const open = states.map(state => ({ ...state, connection: state.name }));
  const hasJustReturned = (url: string): boolean => url === 'returned';
  const pool = { states, open, hasJustReturned, slowUrls: ['slow'], avoided: ['aside', 'peer'] };
  return new ServerChoice(pool as unknown as ServerPool, systemClock);
}

test('a steady server is the best leader, and one that is set aside the worst', () => {
  const names = ['steady', 'returned', 'own', 'peer', 'slow', 'aside'];
  const cost = (name: string): number => choiceAmong(names).leaderCost(name, 'own');
  const ranked = names.toReversed().sort((a, b) => cost(a) - cost(b));
  deepEqual(ranked, names);
});

test('a server that is set aside gets requests only if no other is connected', async () => {
  equal(await choiceAmong(['aside', 'peer']).use(async to => to), 'peer');
  equal(await choiceAmong(['aside']).use(async to => to), 'aside');
});

test('failed requests move to a slow server only if there is no second quick one', async () => {
  for (const [names, tried] of [
    ['one slow two', 'one two one'],
    ['one slow', 'one slow one'],
  ]) {
    const choice = choiceAmong(names.split(' '));
    const fail = () => choice.use(to => Promise.reject(to)).catch(String);
    equal([await fail(), await fail(), await fail()].join(' '), tried);
  }
});
