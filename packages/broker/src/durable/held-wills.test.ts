import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { durableWorld } from '../testing/durable-world.ts';

test('after a crash, wills wait for their clients; only those who stay away are reported', async () => {
  const first = await durableWorld({ willGraceMs: 10_000 }, true);
  for (const clientId of ['clean-back', 'clean-gone', 'durable-back', 'durable-gone']) {
    const will = {
      topic: `w/${clientId}`,
      payload: Uint8Array.of(1),
      qos: 0,
      retain: false,
    } as const;
    await (clientId.startsWith('clean') ? first.connected : first.lasting)({ clientId, will });
  }
  await first.sync();
  const second = await first.crash();
  const watch = await second.lasting({ clientId: 'watch' }, 'w/#');
  await second.clock.advance(9_000);
  await second.connected({ clientId: 'clean-back' });
  await second.lasting({ clientId: 'durable-back' });
  await watch.expectNothing();
  await second.clock.advance(3_000);
  const wills = [await watch.expect(PacketType.publish), await watch.expect(PacketType.publish)];
  deepEqual(wills.map(({ topic }) => topic).sort(), ['w/clean-gone', 'w/durable-gone']);
  await watch.expectNothing();
  await second.sync();
  const third = await second.crash();
  const again = await third.lasting({ clientId: 'watch' });
  await third.clock.advance(12_000);
  await again.expectNothing();
});

const gone = { topic: 'w/gone', payload: Uint8Array.of(1), qos: 1, retain: false } as const;

test('a drain holds each will for its own grace period; a broken connection does not', async () => {
  const world = await durableWorld({ willGraceMs: 10_000 }, true);
  const drained = async (clientId: string): Promise<void> => {
    await world.connected({ clientId, will: { ...gone, topic: `w/${clientId}` } });
    world.broker.drains.evict(1);
    await world.clock.advance(4_000);
  };
  for (const clientId of ['early', 'late']) await drained(clientId);
  const watch = await world.lasting({ clientId: 'watch' }, 'w/#');
  (await world.connected({ clientId: 'broken', will: gone })).stream.destroy();
  await watch.expect({ type: PacketType.publish, topic: 'w/gone' });
  await world.clock.advance(4_000);
  await watch.expect({ type: PacketType.publish, topic: 'w/early' });
  await world.connected({ clientId: 'late' });
  await world.clock.advance(20_000);
  await watch.expectNothing();
});
