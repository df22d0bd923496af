import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '@godwit/testkit';
import { PageTurns } from './page-turns.ts';
import type { PeerTable } from './peer-table.ts';
import { Timers } from './waiting.ts';

test('a large page holds up only its own home, and no request until its timeout', async () => {
  const clock = new VirtualClock();
  const link = { isBacklogged: true };
  const turns = new PageTurns({
    context: { clock, memory: { allocated() {} } },
    timers: new Timers(clock),
    peers: new Map([['slow', { link }]]),
  } as unknown as PeerTable);
  const made: string[] = [];
  const ask = (home: string): void =>
    void turns.run(home, async isLate => {
      made.push(isLate ? 'late' : home);
      return new Uint8Array(isLate ? 0 : 300_000);
    });
  const madeWithin = (ms: number): Promise<string[]> =>
    clock.advance(ms).then(() => made.splice(0));
  assert.deepEqual([turns.takes('slow', 1000), turns.takes('slow', 300_000)], [true, false]);
  for (const home of ['slow', 'slow', 'slow', 'quick']) ask(home);
  assert.deepEqual(await madeWithin(2000), ['slow', 'quick']);
  assert.deepEqual(await madeWithin(2000), ['slow', 'late']);
  ask('slow');
  assert.deepEqual(await madeWithin(100), []);
  link.isBacklogged = false;
  assert.deepEqual(await madeWithin(100), ['slow']);
});
