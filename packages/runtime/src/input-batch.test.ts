import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from './clock.ts';
import { beginInputBatch, endInputBatch } from './input-batch.ts';

test('calls run at the end of the batch despite an error; later calls wait for the loop', async () => {
  const seen: string[] = [];
  beginInputBatch();
  systemClock.afterInput?.(() => {
    systemClock.afterInput?.(() => seen.push('later'));
    throw new Error('first');
  });
  systemClock.afterInput?.(() => seen.push('second'));
  seen.push('read');
  endInputBatch(error => seen.push(String(error)));
  deepEqual(seen, ['read', 'Error: first', 'second']);
  await new Promise<void>(systemClock.defer);
  deepEqual(seen.slice(3), ['later']);
});
