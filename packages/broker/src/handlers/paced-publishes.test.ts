/** Which messages the broker offers to its log with `canPace`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodePacket, type PublishPacket } from '@godwit/protocol';
import type { AcceptLog } from '@godwit/storage';
import { type DurableWorld, durableWorld } from '../testing/durable-world.ts';
import { MeshWorld } from '../testing/mesh-world.ts';
import { publishOf, subscribe } from '../testing/test-broker.ts';

const readers = { flow: { filters: ['queued', 'stored/quick'] } };

/** Returns a list that grows by `canPace` for each offer. */
function watchOffers({ engine }: DurableWorld): boolean[] {
  const log: AcceptLog = engine.accepts;
  const offer = log.offer.bind(log);
  const paced: boolean[] = [];
  log.offer = (...args) => {
    paced.push(args[6] === true);
    assert.ok(
      !(args[6] && args[4]),
      'an entry whose PUBACK is paced must not wait for a sync interval',
    );
    return offer(...args);
  };
  return paced;
}

const readings: Record<string, [Partial<PublishPacket>, canPace: boolean]> = {
  'QoS 1': [{ qos: 1 }, true],
  'QoS 2': [{ qos: 2 }, true],
  'QoS 1, only retained': [{ qos: 1, retain: true, topic: 'kept' }, true],
  'QoS 0 for a queue': [{ topic: 'queued' }, true],
  'QoS 0, retained': [{ retain: true, topic: 'queued' }, true],
  'QoS 0 with ack = "memory"': [{ topic: 'stored/quick' }, true],
  'ack = "memory"': [{ qos: 1, topic: 'stored/quick' }, false],
};

for (const [name, [fields, canPace]] of Object.entries(readings)) {
  test(`an occasional message ${canPace ? 'may' : 'must not'} wait for the pace: ${name}`, async () => {
    const ackRules = [{ filter: 'stored/quick', ack: 'memory' }] as const;
    const world = await durableWorld({ ackRules, readers }, true);
    await world.lasting({}, 'stored/#');
    const device = await world.connected();
    const paced = watchOffers(world);
    device.send(publishOf('stored/reading', 'x', fields));
    await world.settle();
    await world.broker.publishDurably([publishOf('stored/own', 'x', { qos: 1 })]);
    assert.deepEqual(paced, [canPace, false]);
  });
}

test('a message must not wait if it soon follows a PUBACK, or may be an answer', async () => {
  const world = await durableWorld({}, true);
  await world.lasting({}, 'stored');
  const device = await world.connected();
  await subscribe(device, 'command');
  const paced = watchOffers(world);
  for (const [pauseMs, isAsked] of [[0], [49], [49], [50], [1000, 1], [50]]) {
    await world.clock.advance(pauseMs);
    if (isAsked) await world.broker.publishDurably([publishOf('command', 'x')]);
    device.send(publishOf('stored', 'x', { qos: 1 }));
    await world.settle();
  }
  assert.deepEqual(paced, [true, false, false, true, false, true]);
});

test('only a retained message with QoS 0 limits the wait of its batch', async () => {
  const world = await durableWorld({ readers, hooks: { onPublish() {} } }, true);
  const device = await world.connected();
  const limitsMs: number[] = [];
  Object.assign(world.engine.accepts, { skipPace: (withinMs: number) => limitsMs.push(withinMs) });
  for (const fields of [{}, { qos: 1, retain: true }, { retain: true }] as const)
    device.send(publishOf('queued', 'x', fields));
  await world.settle();
  assert.deepEqual(limitsMs, [4]);
});

test('a run of QoS 0 messages must not wait', async () => {
  const world = await durableWorld({ readers }, true);
  const device = await world.connected();
  const paced = watchOffers(world);
  const packet = encodePacket(publishOf('queued', 'x'), 5)!;
  device.send(Buffer.concat([packet, packet]));
  await world.settle();
  assert.deepEqual(paced, [false, false]);
});

test('a PUBACK that waits only for other homes ends the wait of the messages before it', async () => {
  const world = new MeshWorld(['a', 'b'], { broker: { strictOrder: true } });
  await world.heal();
  await subscribe(await world.connected(world.keyOn('b', 'reader')), 'live');
  const writer = await world.connected(world.keyOn('a', 'writer'));
  let skips = 0;
  Object.assign(world.engines.get('a')!.accepts, { skipPace: () => skips++ });
  world.silence();
  writer.send(publishOf('live', 'x', { qos: 1 }));
  writer.send(publishOf('unread', 'x', { qos: 1, packetId: 2 }));
  await world.clock.settle();
  assert.equal(skips, 1);
});
