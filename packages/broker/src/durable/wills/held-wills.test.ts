import { deepEqual, match } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { Connection } from '../../connection/connection.ts';
import { durableWorld } from '../../testing/durable-world.ts';
import { HeldWills } from './held-wills.ts';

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

test('a value discards only the held wills of other clients that had gone before it', () => {
  for (const [how, publisher, atMs, isAfterLastRun, count] of [
    ['hold', 'other', 11, false, 1],
    ['hold', 'lamp', 11, false, 0],
    ['hold', 'other', 10, true, 0],
    ['restore', 'other', 10, true, 1],
    ['restore', 'other', 10, false, 0],
  ] as const) {
    const timers = new Set<object>();
    const wheel = {
      set: (one: object) => timers.add(one),
      clear: (one: object) => timers.delete(one),
    };
    const metrics = { willsOutdated: 0 };
    const wills = new HeldWills({ wheel, metrics, clock: { monotonicMs: () => 10 } } as never);
    wills.graceMs = 1000;
    for (const clientId of ['lamp', 'back', 'event'])
      wills[how](
        {
          client: { clientId },
          will: { topic: 't', retain: clientId !== 'event' },
          delaySeconds: 0,
          discard() {},
        } as never,
        0,
      );
    wills.cancel({ clientId: 'back' });
    wills.cancel({ clientId: 'event' });
    for (const _ of [1, 2]) wills.onRetained('t', publisher, atMs, isAfterLastRun);
    deepEqual([metrics.willsOutdated, wills.size, timers.size], [count, 1 - count, 1 - count]);
  }
});

test('a broken link between nodes holds the will, and is named as the cause', async t => {
  const world = await durableWorld({ willGraceMs: 10_000 }, true);
  const watch = await world.lasting({ clientId: 'watch' }, 'w/#');
  const { mock } = t.mock.method(Connection.prototype, 'applyLimits');
  await world.connected({ clientId: 'carried', will: gone });
  const details: string[] = [];
  world.broker.refusals.onEnd = ({ detail }) => details.push(detail);
  (mock.calls[0].this as Connection).onClose(
    Object.assign(new Error('reset'), { isLinkDown: true }),
  );
  await watch.expectNothing();
  match(details.join(), /node or thread .* has stopped/);
});
