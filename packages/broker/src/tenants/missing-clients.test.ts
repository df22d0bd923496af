/** Which ends of connections leave a tenant with missing clients. */
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import { InboundRate } from '../connection/inbound-rate.ts';
import { numbers } from '../testing/mesh-clients.ts';
import { lasting, TenantWorld } from '../testing/tenant-world.ts';
import { publishOf } from '../testing/test-broker.ts';

const missing = (world: TenantWorld): number => world.first.tenants.states(['t/a/'])[0].missing;
const ends = {
  'break their connections': (client: RawClient) => client.stream.destroy(),
  'go silent': () => {},
  'say goodbye': (client: RawClient) => client.send({ type: PacketType.disconnect, reasonCode: 0 }),
};

async function fleet(world: TenantWorld, count: number, awakeMs: number, keepAlive = 0) {
  const clients = await Promise.all(numbers(count).map(id => world.join('a', id, { keepAlive })));
  await world.clock.advance(awakeMs);
  for (const client of clients) client.send(publishOf('reading', 'x'));
  await world.clock.settle();
  return clients;
}

for (const [how, end] of Object.entries(ends)) {
  for (const awakeMs of [3000, 60_000]) {
    const expected = awakeMs > 3000 && how !== 'say goodbye' ? 8 : 0;
    test(`${expected} are missing if clients ${how} after ${awakeMs} ms`, async () => {
      const world = await TenantWorld.start();
      for (const client of await fleet(world, 8, awakeMs, 60)) end(client);
      await world.clock.advance(3_600_000);
      equal(missing(world), expected);
      (await world.join('a', 'visitor')).stream.destroy();
      await world.clock.advance(1000);
      equal(missing(world), expected);
      await fleet(world, 8, 0);
      equal(missing(world), 0);
    });
  }
}

test('a few lost clients are forgotten, and those that leave in order are not missed', async () => {
  const world = await TenantWorld.start();
  const clients = await fleet(world, 20, 60_000);
  for (const client of clients.slice(0, 2)) client.stream.destroy();
  await world.clock.advance(1000);
  for (const client of clients.slice(2, 6)) ends['say goodbye'](client);
  await world.join('a', '0');
  await world.clock.advance(1000);
  equal(missing(world), 1);
  await world.clock.advance(600_000);
  equal(missing(world), 0);
});

/** Connects clients of the tenant, and lets them become steady. */
async function steady(world: TenantWorld, ids: readonly string[], connect = {}) {
  const clients = await Promise.all(ids.map(id => world.join('a', id, connect)));
  await world.clock.advance(60_000);
  return clients;
}

async function endAll(world: TenantWorld, clients: RawClient[], how: keyof typeof ends) {
  for (const client of clients) ends[how](client);
  await world.clock.advance(1000);
}

const named = (prefix: string, count: number) => numbers(count).map(at => prefix + at);

for (const [form, prefix, sameForm] of [
  ['fixed', 'fridge-', 0],
  ['made-up', 'mqttjs_00c0ffe', 3],
] as const) {
  test(`visitors do not end an outage of devices with ${form} identifiers`, async () => {
    const world = await TenantWorld.start();
    await endAll(world, await steady(world, named(prefix, 8)), 'break their connections');
    for (const [ids, standIns] of [
      [named('staff-', 12), 0],
      [named('mqttjs_1111111', 3), sameForm],
    ] as const) {
      const visitors = await steady(world, ids);
      equal(missing(world), 8 - standIns);
      await endAll(world, visitors, 'say goodbye');
      equal(missing(world), 8);
    }
    await steady(world, named(prefix, 3));
    equal(missing(world), 5);
  });
}

test('devices that return under made-up identifiers count once, however often they do', async () => {
  const world = await TenantWorld.start();
  const online = await steady(world, ['auto-ffff'], lasting);
  for (const round of ['aaaa', 'bbbb', 'cccc']) {
    const devices = await steady(world, named(`auto-${round}`, 4));
    equal(missing(world), 0);
    await endAll(world, devices, 'break their connections');
    equal(missing(world), 4);
  }
  await endAll(world, online, 'say goodbye');
  await steady(world, ['auto-ffff'], lasting);
  equal(missing(world), 4, 'a client that has a session is no stand-in');
});

test('web pages are no devices, whether they are open or vanish', async () => {
  const world = await TenantWorld.start();
  await endAll(world, await steady(world, numbers(4)), 'break their connections');
  world.isWebSocket = true;
  const pages = await steady(world, named('page-', 20));
  await world.clock.advance(600_000);
  const expected = [{ mountPoint: 't/a/', isSlowed: false, missing: 4, connections: 0 }];
  deepEqual(world.first.tenants.states(), expected);
  await endAll(world, pages, 'break their connections');
  deepEqual(world.first.tenants.states(), expected);
});

test('a retired device stops counting when its session is ended, or after a day', async () => {
  const world = await TenantWorld.start();
  await endAll(world, await steady(world, numbers(8), lasting), 'break their connections');
  for (const id of numbers(3)) world.first.endSession(id);
  equal(missing(world), 5);
  await world.clock.advance(86_000_000);
  equal(missing(world), 5);
  await world.clock.advance(400_000);
  equal(missing(world), 0);
});

test('a tenant misses no more devices than it had connected at once', async () => {
  const world = await TenantWorld.start();
  for (const prefix of ['x', 'y', 'z'])
    await endAll(world, await steady(world, named(prefix, 4)), 'break their connections');
  equal(missing(world), 4);
});

for (const publishRatePolicy of ['delay', 'refuse'] as const) {
  test(`a tenant counts as slowed while its rate holds it back with ${publishRatePolicy}`, async () => {
    const limits = { publishMessagesPerSecond: 10 };
    const world = await TenantWorld.start(1, limits, { broker: { publishRatePolicy } });
    const device = await world.join('a', 'device');
    const slowed = [];
    for (const count of [5, 30, 0, 0, 0, 0]) {
      for (const text of numbers(count)) device.send(publishOf('reading', text));
      await world.clock.advance(900);
      slowed.push(world.first.tenants.states().length === 1);
    }
    deepEqual([slowed[0], slowed[1], slowed[5]], [false, true, false]);
    equal(world.first.metrics.publishersPausedTenant, world.first.metrics.publishersPaused);
  });
}

test("a pause counts as the tenant's also if the process stands still for longer than it", async t => {
  const world = await TenantWorld.start(1, { publishMessagesPerSecond: 10 });
  const device = await world.join('a', 'device');
  const nowMs = world.clock.monotonicMs.bind(world.clock);
  const { fill } = InboundRate.prototype;
  let stillMs = 0;
  t.mock.method(world.clock, 'monotonicMs', () => nowMs() + stillMs);
  t.mock.method(InboundRate.prototype, 'fill', function (this: InboundRate) {
    const waitMs = fill.call(this);
    stillMs += waitMs;
    return waitMs;
  });
  for (const text of numbers(30)) device.send(publishOf('reading', text));
  await world.clock.settle();
  const { publishersPaused, publishersPausedTenant } = world.first.metrics;
  deepEqual([publishersPaused, publishersPausedTenant], [1, 1]);
});
