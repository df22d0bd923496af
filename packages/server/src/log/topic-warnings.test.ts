import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClientInfo } from '@godwit/broker';
import { VirtualClock } from '@godwit/testkit';
import { FrequentLog } from './frequent-log.ts';
import { Log } from './log.ts';
import { topicWarnings } from './topic-warnings.ts';

test('names client and topic once an hour, escaped', async () => {
  const clock = new VirtualClock();
  const lines: string[] = [];
  const log = new Log({ level: 'info', format: 'pretty' }, { write: line => lines.push(line) });
  await log.open();
  const hooks = topicWarnings(new FrequentLog(log, clock), clock);
  for (let minute = 0; minute < 90; minute += 1) {
    hooks.onControlCharacter!({ clientId: 'script' } as ClientInfo, 'cellar\r\u009b');
    await clock.advance(60_000);
  }
  assert.equal(lines.length, 2);
  assert.match(lines[0], /WARN .*clientId=script topic="cellar\\r\\u\{9b\}"\n$/);
});
