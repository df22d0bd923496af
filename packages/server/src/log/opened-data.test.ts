import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import type { Broker } from '@godwit/broker';
import { VirtualClock } from '@godwit/testkit';
import type { LogConfig } from '../config/config.ts';
import { logSink, ThreadLog } from '../threads/thread-log.ts';
import { Log } from './log.ts';
import { logLoading } from './opened-data.ts';

for (const thread of ['main', 'worker']) {
  test(`a long start on the ${thread} thread shows its progress before it ends`, async () => {
    const lines: string[] = [];
    const clock = new VirtualClock();
    const config = { level: 'info', format: 'pretty' } as LogConfig;
    const main = new Log(config, { write: line => lines.push(line) });
    const log = thread === 'main' ? main : new ThreadLog(config, logSink(main, {}));
    const metrics = { sessions: 3, subscriptions: 2, retainedMessages: 1 } as Broker['metrics'];
    const progress = logLoading(log, clock, { metrics }, { scannedBytes: 7e6 });
    await clock.advance(4999);
    equal(lines.length, 0);
    await clock.advance(5001);
    match(
      lines[1],
      /still loading .* seconds=10 readMb=7 sessions=3 subscriptions=2 retainedMessages=1/,
    );
    progress.cancel();
    await clock.advance(60_000);
    equal(lines.length, 2);
  });
}
