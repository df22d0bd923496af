import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '@godwit/testkit';
import { FrequentLog } from './frequent-log.ts';
import { Log } from './log.ts';
import { storageWarnings } from './storage-warnings.ts';

test('names a refused holder of memory at once, and then every ten minutes', async () => {
  const clock = new VirtualClock();
  const lines: string[] = [];
  let second = 0;
  const write = (line: string): unknown => lines.push(`${second} ${JSON.parse(line).holders}`);
  const log = new Log({ level: 'info', format: 'json' }, { write });
  await log.open();
  const hooks = storageWarnings(new FrequentLog(log, clock), clock);
  for (; second < 1000; second += 1) {
    hooks.onMemoryFull!(second === 5 || second === 9 ? ['queues', 'retained'] : ['queues']);
    await clock.advance(1000);
  }
  assert.deepEqual(lines, ['0 queues', '5 queues,retained', '605 queues']);
});
