/** The removal of a tenant from the homes. */

import { deepEqual, equal, partialDeepStrictEqual, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { RawClient } from '@godwit/testkit';
import { durableWorld } from '../testing/durable-world.ts';
import { messagesAt, numbers, published, textsAt } from '../testing/mesh-clients.ts';
import { lasting, TenantWorld } from '../testing/tenant-world.ts';
import { publishOf, subscribe } from '../testing/test-broker.ts';

const all = {
  sessions: 2,
  queuedMessages: 1,
  wills: 2,
  retainedMessages: 300,
  delayedMessages: 1,
  presenceRecords: 3,
};
const nothing = Object.fromEntries(Object.keys(all).map(name => [name, 0]));

async function fill(world: TenantWorld, tenant: string): Promise<void> {
  const will = publishOf('will', 'gone', { retain: true });
  const away = await world.join(tenant, `${tenant}-away`, {
    ...lasting,
    will: { ...will, properties: { willDelayInterval: 50 } },
  });
  await subscribe(away, 'command');
  away.stream.destroy();
  (await world.join(tenant, `${tenant}-page`)).stream.destroy();
  const online = await world.join(tenant, `${tenant}-online`, { will });
  for (const topic of ['command', '$delayed/50/late']) await published(online, topic, 'x');
  for (const topic of numbers(300)) online.send(publishOf(topic, 'x', { retain: true }));
  online.send(publishOf('deleted', '', { retain: true }));
  await world.clock.advance(1000);
}

async function count(world: TenantWorld, tenant: string): Promise<object> {
  const parts = await world.everywhere(one => one.tenants.dataOf(`t/${tenant}/`).count());
  const names = Object.keys(all) as (keyof typeof all)[];
  return Object.fromEntries(
    names.map(name => [name, parts.reduce((sum, one) => sum + one[name], 0)]),
  );
}

async function restart(world: TenantWorld): Promise<void> {
  for (const home of world.map.homes) world.crash(home);
  await world.heal();
}

for (const homes of [1, 3]) {
  for (const crash of ['before', 'between', 'after']) {
    test(`only one tenant leaves ${homes} homes, with a crash ${crash} the steps`, async () => {
      const topics = { delayMaxSeconds: 50, trustedUsers: ['site7'] };
      const broker = { presence: {}, topics, willGraceMs: 30_000 };
      const world = await TenantWorld.start(homes, {}, { broker });
      for (const tenant of ['a', 'ab']) await fill(world, tenant);
      world.first.publish('t/a', 'above the mount point', { retain: true, qos: 1 });
      deepEqual(await count(world, 'a'), all);
      if (crash === 'before') await restart(world);
      await world.everywhere(one => one.tenants.dataOf('t/a/').endPublishers());
      if (crash === 'between') await restart(world);
      await world.everywhere(one => one.tenants.dataOf('t/a/').removeMessages());
      equal(world.usage('a').connects, 0);
      if (crash === 'after') await restart(world);
      // The crash has ended the one session that was not stored.
      deepEqual(await count(world, 'ab'), { ...all, sessions: 1 });
      const backend = await world.connected('backend');
      await world.clock.advance(4000);
      await subscribe(backend, 't/a/#');
      await world.clock.advance(60_000);
      deepEqual(await textsAt(backend), ['above the mount point']);
      deepEqual(await count(world, 'a'), nothing);
      const deletions: string[] = [];
      const { signal } = new AbortController();
      void world.first.inspector.eachDeletion('#', one => deletions.push(one.topic), signal);
      await world.clock.advance(1000);
      deepEqual(deletions, ['t/ab/deleted']);
    });
  }
}

test('each step ends only when it is durable', async () => {
  const world = await durableWorld();
  world.network.listen('mounted', world.broker.entrance({ mountPoint: 'a/' }));
  await new RawClient(world.network.connect('mounted'), { clock: world.clock }).connect({
    clientId: 'd',
    ...lasting,
  });
  world.broker.publish('a/x', 'x', { retain: true });
  await world.sync();
  for (const step of ['endPublishers', 'removeMessages'] as const) {
    let hasEnded = false;
    void world.broker.tenants
      .dataOf('a/')
      [step]()
      .then(() => {
        hasEnded = true;
      });
    await world.settle();
    equal(hasEnded, false);
    while (!hasEnded) await world.sync();
  }
  partialDeepStrictEqual(
    { ...(await world.crash()).broker.metrics },
    { sessions: 0, retainedMessages: 0 },
  );
});

test('a topic belongs to its longest mount point, and a user only to one with a variable', async () => {
  const world = await TenantWorld.start();
  const { first } = world;
  for (const topic of ['t/x', 't/a/x', 't.(/x', 'tt(/x'])
    first.publish(topic, 'x', { retain: true });
  for (const mountPoint of ['t/', 't.(/', 'bare']) first.entrance({ mountPoint });
  await world.everywhere(one => one.tenants.dataOf('t/').removeMessages());
  deepEqual(
    first.tenants.list().map(one => [one.mountPoint, one.retainedMessages]),
    [
      ['t/a/', 1],
      ['t.(/', 1],
    ],
  );
  deepEqual(
    ['t/a/', 't/ab/', 't/'].map(one => first.tenants.isMember(one, { tenant: 'a' })),
    [true, false, false],
  );
  for (const wrong of ['', 'a', 't/a', 't/+/', 't/a/x/', 'other/', 'bare'])
    throws(() => first.tenants.dataOf(wrong), /not the mount point of a tenant.*t\/NAME\//);
});

test('a client without a mount point belongs to the tenant of its verified attributes', async () => {
  const attributesOf = ({ clientId }: { clientId: string }) => {
    const [value, source] = clientId.split(' ') as [string, 'identity' | 'client'];
    return [{ path: 'tenant', value, source }];
  };
  const world = await TenantWorld.start(
    1,
    {},
    { broker: { presence: {}, hooks: { attributesOf } } },
  );
  for (const id of ['a identity', 'a client', 'ab identity']) await world.lasting(id);
  deepEqual(await count(world, 'a'), { ...nothing, sessions: 1, presenceRecords: 1 });
});

test('a presence record names its mount point without a field that would need a column', async () => {
  const world = await TenantWorld.start(1, {}, { broker: { presence: {} } });
  const backend = await world.lasting('backend');
  await subscribe(backend, '$presence/t/fixed/%/pump');
  world.entrance = { mountPoint: 't/fixed/' };
  await world.join('a', 'pump');
  world.first.disconnect('pump');
  await world.clock.advance(60_000);
  const records = await messagesAt(backend);
  equal(records.length, 2);
  for (const { payload, properties } of records) {
    equal(Buffer.from(payload).includes('fixed'), false);
    deepEqual(properties?.userProperties, [['mountpoint', 't/fixed/']]);
  }
  deepEqual(await count(world, 'fixed'), { ...nothing, presenceRecords: 1 });
});

for (const homes of [1, 3]) {
  test(`a removal on ${homes} homes tells subscribers, and gives a shared queue no jobs`, async () => {
    const queues = [{ name: 'jobs', filter: 't/#' }];
    const world = await TenantWorld.start(homes, {}, { broker: { queues } });
    const device = await world.join('a', 'device');
    for (const topic of numbers(20)) await published(device, topic, 'x', { retain: true });
    const backend = await world.connected('backend');
    await subscribe(backend, 't/#', { qos: 0, retainHandling: 2 });
    await world.everywhere(one => one.tenants.dataOf('t/a/').endPublishers());
    await world.everywhere(one => one.tenants.dataOf('t/a/').removeMessages());
    deepEqual(await textsAt(backend), Array(20).fill(''));
    equal(world.first.queues.list()[0].waitingMessages, 20);
  });
}
