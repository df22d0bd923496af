/** The order of wills and later messages, and their grace period, on one home and across homes. */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { homeOf } from '../shares/share-map.ts';
import { published, textsAt } from '../testing/mesh-clients.ts';
import { type MeshWorld, meshWorld } from '../testing/mesh-world.ts';
import { publishOf, subscribe } from '../testing/test-broker.ts';

function willOf(topic: string, text = 'Offline') {
  return { will: { topic, payload: Buffer.from(text), qos: 1, retain: false } as const };
}

async function syncAll(world: MeshWorld): Promise<void> {
  for (let round = 0; round < 4; round += 1) {
    for (const engine of world.engines.values()) engine.sync();
    await world.clock.settle();
  }
}

for (const home of ['a', 'b']) {
  const where = home === 'a' ? 'on the same home' : 'on another home';

  test(`a will that waits for the disk precedes the next connection's QoS 0, ${where}`, async () => {
    const world = await meshWorld(['a', 'b']);
    const monitor = await world.lasting(world.keyOn(home, 'monitor'));
    await subscribe(monitor, 'tele/#');
    const id = world.keyOn('a', 'plug');
    await world.connected(id, willOf('tele/state'));
    for (const engine of world.engines.values()) engine.isAutomatic = false;
    const device = await world.connected(id, willOf('tele/state'));
    device.send(publishOf('tele/power', '7 W'));
    device.send(publishOf('tele/state', 'Online'));
    await world.clock.settle();
    await syncAll(world);
    deepEqual(await textsAt(monitor), ['Offline', '7 W', 'Online']);
  });

  for (const kind of ['connected', 'lasting'] as const) {
    test(`QoS 0 follows a will in the backlog of a ${kind} session, ${where}`, async () => {
      const world = await meshWorld(['a', 'b']);
      const properties = { receiveMaximum: 1, sessionExpiryInterval: kind === 'lasting' ? 60 : 0 };
      const monitor = await world[kind](world.keyOn(home, 'monitor'), { properties });
      await subscribe(monitor, 'tele/#');
      const other = await world.connected(world.keyOn('a', 'other'));
      await published(other, 'tele/other', 'unacknowledged');
      const id = world.keyOn('a', 'plug');
      await world.connected(id, willOf('tele/state'));
      const device = await world.connected(id, willOf('tele/state'));
      device.send(publishOf('tele/state', 'Online'));
      other.send(publishOf('tele/other', 'not held up'));
      await world.clock.settle();
      deepEqual(await textsAt(monitor), ['unacknowledged', 'not held up', 'Offline', 'Online']);
      await published(other, 'tele/other', 'unacknowledged');
      device.send(publishOf('tele/state', 'direct again'));
      await monitor.expect({ type: PacketType.publish, qos: 1 });
      await monitor.expect({ type: PacketType.publish, qos: 0 });
    });
  }
}

for (const qos of [0, 1] as const) {
  test(`after a crash, a will with QoS ${qos} reaches another home`, async () => {
    const world = await meshWorld(['a', 'b']);
    const monitor = await world.lasting(world.keyOn('b', 'monitor'));
    await subscribe(monitor, 'tele/#');
    await world.connected(world.keyOn('a', 'plug'), {
      will: { ...willOf('tele/state').will, qos },
    });
    await syncAll(world);
    world.crash('a');
    await world.start('a');
    await world.heal();
    deepEqual(await textsAt(monitor), ['Offline']);
  });
}

test('a dead home does not hold up a client whose will is meant for it', async () => {
  const world = await meshWorld(['a', 'b']);
  await subscribe(await world.lasting(world.keyOn('b', 'monitor')), 'tele/#');
  const id = world.keyOn('a', 'plug');
  await world.connected(id, willOf('tele/state'));
  world.crash('b');
  const device = await world.connected(id);
  equal(await published(device, 'tele/state', 'Online'), 0);
});

test('the grace period follows clients whose shares move, also off a leaving home', async () => {
  const world = await meshWorld(['a', 'b'], { broker: { willGraceMs: 60_000 } });
  const monitor = await world.lasting(world.keyOn('a', 'monitor'));
  await subscribe(monitor, 'wills');
  const names = ['clean-back', 'clean-gone', 'stored-back', 'stored-gone'];
  const connect = (name: string, id: string) =>
    world[name.startsWith('clean') ? 'connected' : 'lasting'](id, willOf('wills', name));
  const ids = names.map(name => world.keyOn('b', name));
  for (const [at, name] of names.entries()) await connect(name, ids[at]);
  await world.resize(['a']);
  world.crash('b');
  ok(ids.every(id => homeOf(world.map, id) === 'a'));
  deepEqual(await textsAt(monitor), []);
  for (const at of [0, 2]) await connect(names[at], ids[at]);
  await world.clock.advance(62_000);
  deepEqual((await textsAt(monitor)).sort(), ['clean-gone', 'stored-gone']);
});

test("all homes get and retain a bridge's state, also a home that joins later", async () => {
  const world = await meshWorld(['a', 'b']);
  const filter = '$SYS/broker/connection/+/state';
  const topic = '$SYS/broker/connection/edge/state';
  const monitor = await world.connected(world.keyOn('a', 'monitor'));
  await subscribe(monitor, filter);
  const will = { ...willOf(topic, '0').will, retain: true };
  const bridge = await world.connected(world.keyOn('b', 'bridge'), { will });
  await published(bridge, topic, '1', { retain: true });
  bridge.stream.destroy();
  await world.clock.advance(100);
  deepEqual(await textsAt(monitor), ['1', '0']);
  await world.resize(['a', 'b', 'c']);
  world.crash('c');
  await world.heal();
  for (const home of world.map.homes) {
    const late = await world.connected(world.keyOn(home, 'late'));
    await subscribe(late, filter);
    deepEqual(await textsAt(late), ['0'], `home ${home}`);
  }
});
