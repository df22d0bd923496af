/** A job of which another home keeps a copy, in queues that continue on the disk. */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import type { BrokerOptions } from '../../options/broker-options.ts';
import { numbers } from '../../testing/mesh-clients.ts';
import { subscribe } from '../../testing/test-broker.ts';
import { Workshop } from '../../testing/workshop.ts';

const inMemory = { sessionExpiryInterval: 0 };
const fast = { ...inMemory, receiveMaximum: 100 };

/** Each case publishes 20 jobs, and returns the client that is owed all of them. */
const cases = {
  async 'a slow subscriber'(shop: Workshop) {
    await shop.worker('worker', 'b', fast);
    const subscriber = await shop.connect('subscriber', 'b', inMemory);
    await subscribe(subscriber, 'jobs/#', { qos: 1 });
    await sendJobs(shop);
    return subscriber;
  },
  async 'a slow worker'(shop: Workshop) {
    const worker = await shop.worker('worker', 'b', inMemory);
    await sendJobs(shop);
    return worker;
  },
  async 'a slow worker that takes over'(shop: Workshop) {
    const first = await shop.worker('first', 'b', fast);
    await sendJobs(shop);
    await shop.hold(first);
    const second = await shop.worker('second', 'b', inMemory);
    first.send({ type: PacketType.disconnect, reasonCode: 0 });
    return second;
  },
};

async function open(options: BrokerOptions) {
  const shop = await Workshop.open({ ...options, limits: { totalQueueMessagesMax: 2 } });
  // A broker decides at its start whether its log can hold overflows.
  shop.world.crash('b');
  shop.world.engines.get('b')!.accepts.reportUsage(1e9);
  await shop.world.heal();
  return shop;
}

async function sendJobs(shop: Workshop) {
  await shop.world.clock.advance(2000);
  await shop.send(20);
}

for (const sharedStrategy of ['balanced', 'round-robin'] as const)
  for (const queueFullPolicy of ['drop-newest', 'reject'] as const)
    for (const [name, run] of Object.entries(cases))
      test(`${name} misses none (${sharedStrategy}, ${queueFullPolicy})`, async () => {
        const shop = await open({ sharedStrategy, queueFullPolicy });
        deepEqual(await shop.work(await run(shop)), numbers(20));
      });

test('a job stays under its copy while any worker has memory for it', async () => {
  const shop = await open({ sharedStrategy: 'round-robin' });
  await shop.worker('slow', 'b', inMemory);
  await shop.worker('fast', 'b', fast);
  await sendJobs(shop);
  await shop.world.clock.advance(10_000);
  const next = await shop.worker('next', 'a', fast);
  shop.world.crash('b');
  await shop.world.heal();
  deepEqual(await shop.work(next, 10), numbers(20));
});
