import { deepEqual, equal, ok, throws } from 'node:assert/strict';
import { test } from 'node:test';
import type { Broker } from '../broker.ts';
import { worldOf } from '../testing/durable-world.ts';
import { HandEngine } from '../testing/hand-engine.ts';

const centre = { topics: { trustedUsers: ['site7'] } };

async function deleted({ inspector }: Broker, filter = '#'): Promise<string[]> {
  const topics: string[] = [];
  await inspector.eachDeletion(filter, one => topics.push(one.topic), new AbortController().signal);
  return topics.sort();
}

test('a centre remembers deletions through a crash, and shows them to no subscriber', async () => {
  const world = await worldOf(centre, new HandEngine(true));
  for (const topic of ['a/1', 'b/1', '$own/1', 'a/'.padEnd(1001, 'x')])
    world.broker.publish(topic, '', { retain: true });
  world.broker.publish('a/2', 'value', { retain: true });
  world.broker.publish('a/3', '');
  await world.sync();
  const { broker } = await world.crash();
  deepEqual([await deleted(broker), await deleted(broker, 'a/+')], [['a/1', 'b/1'], ['a/1']]);
  throws(() => broker.subscribe('$godwit-deleted/#'), /private/);
});

test('a broker without sites remembers none', async () => {
  const world = await worldOf({}, new HandEngine(true));
  world.broker.publish('a', '', { retain: true });
  await world.settle();
  equal(world.broker.metrics.retainedMessages, 0);
});

test('the oldest deletions give way, and none takes the last room', async () => {
  const limits = { retainedMessagesMax: 256 };
  const world = await worldOf({ ...centre, limits }, new HandEngine(true));
  const { broker, clock } = world;
  for (let n = 100; n < 200; n += 1) {
    broker.publish(`${n}`, '', { retain: true });
    await clock.advance(10);
    ok(broker.metrics.retainedMessages <= 10);
  }
  deepEqual(
    (await deleted(broker)).slice(-8),
    Array.from({ length: 8 }, (_, at) => `${192 + at}`),
  );
  for (let n = broker.metrics.retainedMessages; n < 256; n += 1)
    broker.publish(`value/${n}`, 'x', { retain: true });
  broker.publish('late', '', { retain: true });
  await clock.advance(10);
  deepEqual([await deleted(broker, 'late'), broker.metrics.retainedRefused], [[], 0]);
});
