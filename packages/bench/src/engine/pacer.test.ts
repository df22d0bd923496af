import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '@godwit/testkit';
import { Pacer } from './pacer.ts';
import type { Publisher } from './publisher.ts';
import { Tick } from './tick.ts';

test('a Pacer wakes its publishers in turn, at the rate of all together', async () => {
  const time = new VirtualClock();
  // The pacer spins on `defer` before a message is due, so each turn has to take time.
  const tick = new Tick({
    wallMs: () => time.wallMs(),
    monotonicMs: () => time.monotonicMs(),
    after: (delayMs, call) => time.after(delayMs, call),
    defer: call => void time.after(1, call),
  });
  const woken = [0, 0, 0, 0];
  const publishers = woken.map((_, at) => ({ start() {}, touch: () => (woken[at] += 1) }));
  const pacer = new Pacer(publishers as unknown as Publisher[], 100, tick);
  pacer.start();
  await time.advance(995);
  pacer.stop();
  deepEqual(woken, [25, 25, 25, 25]);
});
