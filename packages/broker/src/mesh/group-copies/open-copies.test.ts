/** A job of which another home keeps a copy, in queues that continue on the disk. */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { numbers } from '../../testing/mesh-clients.ts';
import { subscribe } from '../../testing/test-broker.ts';
import { Workshop } from '../../testing/workshop.ts';

const inMemory = { sessionExpiryInterval: 0 };

for (const sharedStrategy of ['balanced', 'round-robin'] as const)
  for (const queueFullPolicy of ['drop-newest', 'reject'] as const)
    for (const slow of ['subscriber', 'worker'] as const)
      test(`a slow ${slow} misses none (${sharedStrategy}, ${queueFullPolicy})`, async () => {
        const limits = { totalQueueMessagesMax: 2 };
        const shop = await Workshop.open({ sharedStrategy, queueFullPolicy, limits });
        // A broker decides at its start whether its log can hold overflows.
        shop.world.crash('b');
        shop.world.engines.get('b')!.accepts.reportUsage(1e9);
        await shop.world.heal();
        const receiveMaximum = slow === 'worker' ? 2 : 100;
        const clients = [await shop.worker('worker', 'b', { ...inMemory, receiveMaximum })];
        if (slow === 'subscriber') {
          clients.push(await shop.connect('subscriber', 'b', inMemory));
          await subscribe(clients[1], 'jobs/#', { qos: 1 });
        }
        await shop.world.clock.advance(2000);
        await shop.send(20);
        for (const client of clients) deepEqual(await shop.work(client), numbers(20));
      });
