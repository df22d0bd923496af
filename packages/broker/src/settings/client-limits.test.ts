import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { HandEngine } from '../testing/hand-engine.ts';
import { numbers, textsAt } from '../testing/mesh-clients.ts';
import { publishOf, subscribe, testBroker } from '../testing/test-broker.ts';

test("a stored session has its client's own limits before the start publishes a will", async () => {
  const start = async (engine: HandEngine) => {
    const limits = { queueMessagesMax: 2 };
    const world = testBroker({ engine, limits, queueFullPolicy: 'drop-oldest' });
    world.broker.setClientLimits([{ kind: 'clientId', value: 'archive', queueMessagesMax: 100 }]);
    await world.settle();
    return world;
  };
  const properties = { sessionExpiryInterval: 3600 };
  const archive = { clientId: 'archive', cleanStart: false, properties };
  const engine = new HandEngine(true);
  const before = await start(engine);
  await subscribe(await before.connected(archive), 'a');
  before.broker.disconnect('archive');
  await before.connected({ will: publishOf('a', 'will', { qos: 1 }) });
  for (const text of numbers(5)) before.broker.publish('a', text, { qos: 1 });
  await before.settle();
  const after = await start(engine.crash());
  await after.clock.advance(60_000);
  deepEqual(await textsAt(await after.connected(archive)), [...numbers(5), 'will']);
});
