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

test('tells a full storage from one that waits for a shortage, and logs the end of each', async () => {
  const clock = new VirtualClock();
  const lines: string[] = [];
  const log = new Log({ level: 'info', format: 'pretty' }, { write: line => lines.push(line) });
  await log.open();
  const hooks = storageWarnings(new FrequentLog(log, clock), clock);
  const shortage = new Error('EMFILE');
  const changes = [['ready'], ['full', shortage], ['ready'], ['stalled'], ['ready']] as const;
  const later = [['full'], ['stalled'], ['full'], ['ready'], ['failed', shortage]] as const;
  for (const [health, cause] of [...changes, ...later]) hooks.onStorageHealth!(health, cause);
  assert.deepEqual(
    lines.map(line => /storage \w+ \w+/.exec(line)?.[0] ?? /storage waits.*EMFILE/.test(line)),
    [true, 'storage works again', 'storage is full', 'storage has free'],
  );
});
