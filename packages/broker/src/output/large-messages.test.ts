import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '@godwit/testkit';
import { MemoryBudget } from '../load/memory-budget.ts';
import { Metrics } from '../metrics/metrics.ts';
import { LargeMessages } from './large-messages.ts';
import type { OutboundBudget } from './outbound-budget.ts';

test('only as many waiting senders are called at once as there is room for, in their order', async () => {
  const clock = new VirtualClock();
  const memory = new MemoryBudget(64 * 1024 ** 2, new Metrics());
  const large = new LargeMessages(clock, memory, { total: 0 } as OutboundBudget);
  const called: string[] = [];
  for (const name of 'abcde') {
    const sender = { outlet: name === 'b' ? null : {}, advance: () => void called.push(name) };
    large.wait(sender, memory.basePoolBytes / 4);
  }
  await clock.advance(10);
  deepEqual(called, ['a', 'c']);
  await clock.advance(10);
  deepEqual([called, clock.timerCount], [['a', 'c', 'd', 'e'], 0]);
});
