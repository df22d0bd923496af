import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { durableWorld } from '../testing/durable-world.ts';
import { published, textsAt } from '../testing/mesh-clients.ts';
import { subscribe } from '../testing/test-broker.ts';

test('a delayed message does not replace one that an earlier run took at the same time', async () => {
  const before = await durableWorld({ topics: { delayMaxSeconds: 9 } }, true);
  await published(await before.connected(), '$delayed/5/a', 'before');
  const after = await before.crash();
  const client = await after.connected();
  await subscribe(client, 'a');
  await published(client, '$delayed/5/a', 'after');
  await after.clock.advance(7000);
  deepEqual(await textsAt(client), ['before', 'after']);
});
