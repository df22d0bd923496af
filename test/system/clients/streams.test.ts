/** HiveMQ's Java client reads a stream and works a queue. */
import { equal } from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '@godwit/testkit';
import { Program } from '@godwit/testkit/program';
import { suiteMs } from '../../support/inbox.ts';
import { mavenClassPath } from '../../support/install.ts';
import { Site } from '../../support/site.ts';

test('HiveMQ MQTT Client: a stream, and a job that it refuses once', {
  timeout: suiteMs,
}, async () => {
  const classPath = mavenClassPath('com.hivemq:hivemq-mqtt-client:1.3.7');
  await using site = new Site();
  const { urls } = await site.start(`[storage]\ndataDir = "@/data"
[[streams]]\nname = "readings"\nfilter = "site/#"\n[[queues]]\nname = "jobs"\nfilter = "jobs/#"`);
  const writer = await site.connect('writer');
  for (const text of ['a', 'b', 'c']) await writer.publishAsync('site/x', text, { qos: 1 });
  await writer.publishAsync('jobs/x', 'd', { qos: 1 });
  const source = join(import.meta.dirname, 'hivemq-streams.java');
  await using java = new Program('java', [
    '-XX:TieredStopAtLevel=1',
    '-cp',
    classPath,
    source,
    urls[0],
  ]);
  for (const line of [
    'site/x b offset=2',
    'site/x c offset=3',
    'jobs/x d attempt=1',
    'jobs/x d attempt=2',
  ]) {
    equal(await java.line(/^(site|jobs)/), line);
  }
  await until(() => site.server.broker.queues.list()[0].counts.done === 1);
});
