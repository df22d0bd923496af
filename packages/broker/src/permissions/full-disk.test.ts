/** A message that has waited for a full disk does not reach a client that has lost its right meanwhile. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { textsAt } from '../testing/mesh-clients.ts';
import { meshWorld } from '../testing/mesh-world.ts';
import { publishOf, subscribe } from '../testing/test-broker.ts';

const publishers = {
  'another home': { home: 'a', protocolVersion: 5, qos: 1 },
  'a QoS 1 publisher of MQTT 3': { home: 'b', protocolVersion: 4, qos: 1 },
  'a QoS 2 publisher of MQTT 3': { home: 'b', protocolVersion: 4, qos: 2 },
} as const;

for (const [source, { home, protocolVersion, qos }] of Object.entries(publishers)) {
  for (const isRevoked of [false, true]) {
    test(`a message of ${source} comes after a full disk only with the right (revoked: ${isRevoked})`, async () => {
      let isAllowed = true;
      const hooks = {
        authorizeSubscribe: (_: unknown, { filter }: { filter: string }) =>
          isAllowed || filter !== 'secret',
      };
      const world = await meshWorld(['a', 'b'], { broker: { hooks } });
      const id = world.keyOn('b', 'sub');
      await subscribe(await world.lasting(id), 'secret', { qos: 1 });
      const publisher = await world.lasting(world.keyOn(home, 'pub'), {
        protocolVersion,
        properties: undefined,
      });
      await subscribe(publisher, 'own');
      const disk = world.engines.get('b')!;
      // The broker learns of the full disk only when the log refuses the message.
      disk.isFull = true;
      publisher.send(publishOf('secret', 'late', { qos }));
      await world.clock.settle();
      isAllowed = !isRevoked;
      await world.brokers.get('b')!.reauthorize();
      const subscriber = await world.lasting(id);
      disk.setFull(false);
      await world.clock.advance(1_000);
      assert.deepEqual(await textsAt(subscriber), isRevoked ? [] : ['late']);
    });
  }
}

test('a message that is routed as soon as there is room does not let the revoked one through', async () => {
  let isAllowed = true;
  const hooks = {
    authorizeSubscribe: (_: unknown, { filter }: { filter: string }) =>
      isAllowed || filter === 'open',
  };
  const world = await meshWorld(['a', 'b'], { broker: { hooks } });
  const id = world.keyOn('b', 'sub');
  const first = await world.lasting(id);
  for (const filter of ['secret', 'open']) await subscribe(first, filter, { qos: 1 });
  const disk = world.engines.get('b')!;
  disk.setFull(true);
  (await world.connected(world.keyOn('a', 'pub'))).send(publishOf('secret', 'late', { qos: 1 }));
  await world.clock.settle();
  isAllowed = false;
  await world.brokers.get('b')!.reauthorize();
  const subscriber = await world.lasting(id);
  disk.setFull(false);
  world.brokers.get('b')!.publish('open', 'new', { qos: 1 });
  await world.clock.advance(1_000);
  assert.deepEqual(await textsAt(subscriber), ['new']);
});
