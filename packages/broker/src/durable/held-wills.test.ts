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
