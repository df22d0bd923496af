import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { ProcessWatch } from './process-watch.ts';

test('the event loop is sampled often only while there is heavy traffic', async t => {
  const fixture = new Fixture(t);
  const [clock, metrics] = [new VirtualClock(), { bytesReceived: 0, bytesSent: 0 }];
  const watch = fixture.own(new ProcessWatch(clock, metrics));
  await clock.advance(2000);
  equal(watch.loopDelay.count, 2);
  const samplesInSecond = async (bytesPerMs: number): Promise<number> => {
    const before = watch.loopDelay.count;
    for (let ms = 0; ms < 1000; ms += 10) {
      metrics.bytesReceived += 10 * bytesPerMs;
      await clock.advance(10);
    }
    return watch.loopDelay.count - before;
  };
  equal(await samplesInSecond(100), 1);
  equal(await samplesInSecond(100), 5);
  equal(await samplesInSecond(1000), 1 + 40);
  equal(await samplesInSecond(1000), 50);
});
