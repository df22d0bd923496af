/**
 * Many topics: a million retained messages, which then go to a subscriber of them all while others
 * publish; and messages that each have a topic of their own, which no cache knows.
 */
import { processUsage } from '@godwit/bench';
import type { Broker } from '../../support/broker-process.ts';
import { load } from '../../support/measurement.ts';
import { RawClient } from '../../support/raw-client.ts';
import { type Findings, type Study, type StudyOptions, withBroker } from '../study.ts';
import { loadPart } from './load-part.ts';

const payloadBytes = 64;
const publish = 3;

async function retained(broker: Broker, { isQuick }: StudyOptions): Promise<Findings> {
  const count = isQuick ? 10_000 : 1_000_000;
  return withBroker(broker, async running => {
    const { pid, port } = running;
    const before = processUsage(pid);
    const publisher = await RawClient.open(port, 'publisher');
    const startMs = performance.now();
    await publisher.publish(at => `site/${at % 1000}/device/${at}`, payloadBytes, count, true);
    const publishMs = performance.now() - startMs;
    publisher.close();
    const after = processUsage(pid);
    const times = { warmUpSeconds: 1, seconds: isQuick ? 1 : 5 };
    const pairs = ['pair', '-n', '10', '-r', '1000', '-V', '311'];
    const calm = await load(pairs, running, times);
    const [fetched, busy] = await Promise.all([fetchAll(port, count), load(pairs, running, times)]);
    return {
      'retained: published a second': (count / publishMs) * 1000,
      'retained: CPU µs': (after.cpuUs - before.cpuUs) / count,
      'retained: memory each, B': (after.rssBytes - before.rssBytes) / count,
      'to a subscriber of all: first ms': fetched.firstMs,
      'to a subscriber of all: msgs/s': (count / fetched.allMs) * 1000,
      'pairs before that: p99 ms': calm.p99 / 1000,
      'pairs meanwhile: p99 ms': busy.p99 / 1000,
      'pairs meanwhile: longest ms': busy.max / 1000,
    };
  });
}

/** Subscribes to everything once the pairs are at it, and waits for what is retained. */
async function fetchAll(port: number, count: number): Promise<{ firstMs: number; allMs: number }> {
  await new Promise(resolve => setTimeout(resolve, 2_000));
  const subscriber = await RawClient.open(port, 'subscriber');
  const done = Promise.withResolvers<void>();
  const startMs = performance.now();
  let firstMs = 0;
  let seen = 0;
  await subscriber.subscribe('site/#', type => {
    if (type !== publish) return;
    seen += 1;
    if (seen === 1) firstMs = performance.now() - startMs;
    if (seen === count) done.resolve();
  });
  await done.promise;
  subscriber.close();
  return { firstMs, allMs: performance.now() - startMs };
}

export const topics: Study = {
  name: 'topics',
  title: '1 million retained messages; topics that are used once',
  parts: [
    { name: 'retained', run: retained },
    loadPart({ name: 'one topic', args: ['pair', '-n', '10', '-t', 'many/%d/x'], seconds: 10 }),
    loadPart({ name: 'each its own', args: ['pair', '-n', '10', '-t', 'many/%d/%n'], seconds: 10 }),
  ],
};
