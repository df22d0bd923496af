/** A stream says when it deletes messages before their time, and who has filled it. */

import { equal, ok, partialDeepStrictEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { numbers, published } from '../testing/mesh-clients.ts';
import { TenantWorld } from '../testing/tenant-world.ts';
import { publishOf } from '../testing/test-broker.ts';

const stream = { name: 'log', filter: '#', keepSeconds: 86_400, bytesMax: 50_000 };

/** Many small messages of one tenant, and a few large ones of `loud`. */
async function flooded(loud: 'tenant' | 'client' | 'program', changes: object = {}) {
  const world = await TenantWorld.start(
    1,
    {},
    { broker: { streams: [{ ...stream, ...changes }] } },
  );
  const quiet = await world.join('a', 'quiet');
  const device = await (loud === 'tenant' ? world.join('b', 'loud') : world.connected('loud'));
  const early = () => world.first.streams.list()[0].deletesEarly;
  for (let round = 0; round < 20; round += 1) {
    if (round === 5) equal(early(), undefined);
    for (const text of numbers(20)) quiet.send(publishOf('small', text));
    if (loud === 'program') world.first.publish('large', 'x'.repeat(4300));
    else device.send(publishOf('large', 'x'.repeat(4300)));
    await world.clock.advance(1000);
  }
  await world.clock.advance(2000);
  return { world, early };
}

for (const [loud, expected] of [
  ['tenant', { mountPoint: 't/b/', clientId: 'loud', topic: 't/b/large' }],
  ['client', { mountPoint: null, clientId: 'loud', topic: 'large' }],
  ['program', { mountPoint: null, clientId: null, topic: 'large' }],
] as const) {
  test(`the ${loud} that has filled a stream is named for an hour`, async () => {
    const { world, early } = await flooded(loud);
    const { keptSeconds, source } = early()!;
    partialDeepStrictEqual(source, expected);
    ok(
      source!.percent > 80 && source!.percent < 95 && keptSeconds >= 9 && keptSeconds <= 13,
      JSON.stringify(early()),
    );
    await world.clock.advance(3_590_000);
    ok(early());
    await world.clock.advance(10_000);
    equal(early(), undefined);
  });
}

test('a stream without a time, or with room for it, reports nothing', async () => {
  for (const changes of [{ keepSeconds: undefined }, { keepSeconds: 5 }, { bytesMax: 500_000 }]) {
    equal((await flooded('tenant', changes)).early(), undefined);
    const { world, early } = await flooded('tenant');
    await world.everywhere(one => one.streams.configure({ streams: [{ ...stream, ...changes }] }));
    equal(early(), undefined);
  }
});

test('after a restart, the first publisher is not blamed', async () => {
  const { world, early } = await flooded('tenant');
  world.crash('0');
  await world.heal();
  await published(await world.join('a', 'quiet'), 'x', 'x'.repeat(4500));
  await world.clock.advance(2000);
  equal(early()?.source, null);
});
