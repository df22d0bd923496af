/** An automatic subscription needs the same right as any other, and gets the same messages. */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { durableWorld } from '../testing/durable-world.ts';
import { textsAt } from '../testing/mesh-clients.ts';

for (const kind of ['connected', 'lasting'] as const) {
  test(`a ${kind} client gets the retained and new messages of the allowed filters only`, async () => {
    const topics = ['secret', 'open'];
    const world = await durableWorld(
      {
        topics: { subscribe: topics.map(filter => ({ filter, qos: 1 })) },
        hooks: { authorizeSubscribe: (_, { filter }) => filter === 'open' },
      },
      true,
    );
    for (const topic of topics) world.broker.publish(topic, topic, { qos: 1, retain: true });
    const client = await world[kind]();
    deepEqual(await textsAt(client), ['open']);
    for (const topic of topics) world.broker.publish(topic, topic, { qos: 1 });
    deepEqual(await textsAt(client), ['open']);
  });
}
