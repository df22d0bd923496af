import { deepEqual, equal, throws } from 'node:assert/strict';
import { suite, test } from 'node:test';
import { PacketType, type PublishPacket, ReasonCode } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import { Broker } from '../broker.ts';
import { Retained } from '../retained/retained.ts';
import { durableWorld } from '../testing/durable-world.ts';
import { published } from '../testing/mesh-clients.ts';
import { meshWorld } from '../testing/mesh-world.ts';
import {
  arrivedAt,
  publishOf,
  subscribe,
  type TestBroker,
  testBroker,
  textOf,
} from '../testing/test-broker.ts';

/** `ID on`, `ID REASON` or `TOPIC removed` for each record that arrives; `TOPIC PAYLOAD` for others. */
async function changesAt(client: RawClient): Promise<string[]> {
  const packets = (await arrivedAt(client)) as PublishPacket[];
  return packets.map(packet => {
    const text = textOf(packet);
    if (!text.startsWith('{')) return `${packet.topic} ${text || 'removed'}`;
    const { clientid, online, reason } = JSON.parse(text);
    return `${clientid} ${online ? 'on' : reason}`;
  });
}

async function watch(
  world: Pick<TestBroker, 'connected'>,
  ...filters: string[]
): Promise<RawClient> {
  const watcher = await world.connected({ clientId: '', keepAlive: 0 });
  for (const filter of [...filters, '$presence/#']) await subscribe(watcher, filter, { qos: 0 });
  return watcher;
}

const recordOf = (broker: Broker, part: string) =>
  JSON.parse(
    Buffer.from(broker.inspector.retainedMessage(`$presence/${part}`)!.payload).toString(),
  );
const will = { topic: 'will', payload: Buffer.from('gone'), qos: 1, retain: false } as const;
const bye = { type: PacketType.disconnect, reasonCode: 0 } as const;

suite('presence', () => {
  test('a record has the verified facts of a connection, and then its end', async () => {
    const world = testBroker({
      presence: {},
      hooks: {
        authenticate: ({ password }) => ({ reasonCode: 0, isAnonymous: password === undefined }),
        attributesOf: () => [
          { path: 'site', value: 'north', source: 'identity' },
          { path: 'claim', value: 'x', source: 'client' },
        ],
      },
    });
    const startMs = world.clock.wallMs();
    const login = { username: 'ada', password: Buffer.from('x'), keepAlive: 60 };
    const device = await world.connected({ clientId: 'meter', ...login });
    await world.connected({ clientId: 'guest', username: 'ada' });
    const online = {
      online: true,
      clientid: 'meter',
      username: 'ada',
      ipaddress: world.broker.inspector.session('meter')!.connection!.remoteAddress,
      proto_ver: 5,
      keepalive: 60,
      clean_start: true,
      connected_at: startMs,
      ts: startMs,
      client_attrs: { site: 'north' },
    };
    deepEqual(recordOf(world.broker, 'meter'), online);
    equal(recordOf(world.broker, 'guest').username, undefined);
    await world.clock.advance(5000);
    device.send(bye);
    await world.settle();
    const end = {
      online: false,
      ts: startMs + 5000,
      disconnected_at: startMs + 5000,
      reason: 'normal',
    };
    deepEqual(recordOf(world.broker, 'meter'), { ...online, ...end });
  });

  test('online precedes the first message, offline the will, and a takeover is no absence', async () => {
    const world = testBroker({ presence: {} });
    const watcher = await watch(world, '+');
    const first = await world.connected({ clientId: 'a', keepAlive: 0 });
    await published(first, 'hello', '1');
    await world.connected({ clientId: 'a', keepAlive: 10, will });
    await world.clock.advance(5000);
    deepEqual(await changesAt(watcher), ['a on', 'hello 1', 'a on']);
    await world.clock.advance(20_000);
    deepEqual(await changesAt(watcher), ['a keep_alive', 'will gone']);
  });

  test('each way to leave has its reason', async () => {
    const world = testBroker({ presence: {} });
    const watcher = await watch(world);
    const [cut] = [await world.connected({ clientId: 'cut' })];
    for (const clientId of ['banned', 'kicked', 'replaced', 'ended'])
      await world.connected({ clientId });
    await changesAt(watcher);
    cut.stream.destroy();
    await world.settle();
    await world.broker.ban({ kind: 'clientId', value: 'banned' });
    world.broker.disconnect('kicked');
    world.broker.disconnect('replaced', { reasonCode: ReasonCode.sessionTakenOver });
    world.broker.endSession('ended');
    await world.clock.advance(2000);
    deepEqual(await changesAt(watcher), [
      'cut connection_lost',
      'banned banned',
      'kicked administrator',
      'ended administrator',
      '$presence/ended removed',
      'replaced taken_over',
    ]);
  });

  test('a client that returns within offlineDelaySeconds is never offline; a record expires', async () => {
    const world = testBroker({ presence: { offlineDelaySeconds: 30, keepSeconds: 100 } });
    const watcher = await watch(world);
    for (const awayMs of [20_000, 20_000, 40_000]) {
      (await world.connected({ clientId: 'a' })).send(bye);
      await world.clock.advance(awayMs);
    }
    deepEqual(await changesAt(watcher), ['a on', 'a on', 'a on', 'a normal']);
    await world.clock.advance(100_000);
    deepEqual(await changesAt(await watch(world)), []);
  });

  test('a subscriber that is away for longer than keepSeconds still learns that a client left', async () => {
    const world = testBroker({ presence: { keepSeconds: 2 } });
    const session = {
      clientId: 'w',
      cleanStart: false,
      properties: { sessionExpiryInterval: 600 },
    };
    const before = await world.connected(session);
    await subscribe(before, '$presence/a', { qos: 1 });
    before.send(bye);
    (await world.connected({ clientId: 'a' })).send(bye);
    await world.clock.advance(60_000);
    deepEqual(await changesAt(await world.connected(session)), ['a on', 'a normal']);
  });

  test('odd identifiers are encoded, and those that make too long a topic are counted', async () => {
    const world = testBroker({ presence: {}, limits: { topicLevelsMax: 4 }, engine: undefined });
    for (const clientId of ['a+#%/b', 'c\r', 'a/b/c/d', 'admin/ada/1'])
      await world.connected({ clientId });
    equal(recordOf(world.broker, 'a%2B%23%25/b').clientid, 'a+#%/b');
    equal(recordOf(world.broker, 'c%0D').clientid, 'c\r');
    deepEqual(
      [world.broker.metrics.retainedMessages, world.broker.metrics.presenceSkipped],
      [2, 1],
    );
  });

  test('no client can publish a record, leave one as its will, or delay one', async () => {
    const world = testBroker({ presence: {}, topics: { delayMaxSeconds: 9 } });
    const client = await world.connected({ clientId: 'a' });
    for (const topic of ['$presence/b', '$delayed/1/$presence/b']) {
      equal(await published(client, topic, '{}'), ReasonCode.notAuthorized);
    }
    const refused = await world
      .client()
      .connect({ clientId: 'b', will: { ...will, topic: '$presence/a' } });
    equal(refused.reasonCode, ReasonCode.notAuthorized);
  });

  test('at a retained limit, a change is delivered but leaves no record', async () => {
    const world = testBroker({
      presence: {},
      limits: { retainedMessagesMax: 1 },
      engine: undefined,
    });
    const watcher = await watch(world);
    for (const clientId of ['a', 'b']) await world.connected({ clientId });
    deepEqual(await changesAt(watcher), ['a on', '$presence/b removed', 'b on']);
    deepEqual(
      [world.broker.metrics.retainedMessages, world.broker.metrics.presenceSkipped],
      [1, 1],
    );
  });

  test('a removed user takes the records of its clients along', async () => {
    const world = testBroker({ presence: {}, hooks: { authenticate: () => true } });
    for (const username of ['ada', 'ben'])
      (await world.connected({ clientId: username, username })).send(bye);
    await world.settle();
    world.broker.forgetPresenceOf('ada');
    await world.clock.advance(100);
    deepEqual(await changesAt(await watch(world)), ['ben normal']);
  });

  for (const homes of [['a'], ['a', 'b', 'c']]) {
    test(`removing a user reads only its own records, with ${homes.length} homes`, async t => {
      const world = await meshWorld(homes, {
        broker: { presence: {}, hooks: { authenticate: () => true } },
      });
      const visit = async (username: string, ...clientIds: string[]): Promise<void> => {
        for (const id of clientIds) (await world.connected(id, { username })).send(bye);
        await world.clock.advance(10_000);
      };
      await visit('ada', 'ada', 'phone', 'sold', 'a/+');
      for (const home of homes) world.crash(home);
      await world.heal();
      await visit('ben', 'ben', 'sold', 'tablet');
      await visit('ada', 'watch');
      const match = t.mock.method(Retained.prototype, 'match');
      for (const broker of world.brokers.values())
        for (const name of ['ada', 'x'.repeat(65_535)]) broker.forgetPresenceOf(name);
      await world.clock.advance(2000);
      const read = match.mock.calls.map(call => call.arguments[0].replace('$presence/', ''));
      deepEqual(read.filter(id => id !== 'sold').sort(), ['a/%2B', 'ada', 'phone', 'watch']);
      const left = [...world.brokers.values()].flatMap(one => [
        ...one.inspector.retained('$presence/#'),
      ]);
      deepEqual(left.map(({ topic }) => topic.split('/')[1]).sort(), ['ben', 'sold', 'tablet']);
    });
  }

  test('a removed user takes its records along when it has had too many clients to remember', async () => {
    const world = testBroker({ presence: {}, hooks: { authenticate: () => true } });
    await world.clock.advance(100);
    for (let at = 0; at < 1100; at += 1)
      (await world.connected({ clientId: `${at}`.padEnd(100, '.'), username: 'ada' })).send(bye);
    await world.settle();
    equal([...world.broker.inspector.retained('$presence/#')].length, 1100);
    world.broker.forgetPresenceOf('ada');
    await world.clock.advance(100);
    deepEqual([...world.broker.inspector.retained('$presence/#')], []);
  });

  test('after a crash, the clients that stay away for the grace period become offline', async () => {
    const before = await durableWorld({ presence: {}, willGraceMs: 10_000 }, true);
    for (const clientId of ['back', 'away']) await before.connected({ clientId, keepAlive: 0 });
    const world = await before.crash();
    const watcher = await watch(world);
    await world.connected({ clientId: 'back', keepAlive: 0 });
    await world.clock.advance(9000);
    deepEqual((await changesAt(watcher)).sort(), ['away on', 'back on', 'back on']);
    await world.clock.advance(2000);
    deepEqual(await changesAt(watcher), ['away restart']);
    equal(recordOf(world.broker, 'away').disconnected_at, undefined);
  });

  test('on a full disk, CONNACK does not wait, and only the newest change is kept', async () => {
    const world = await durableWorld({ presence: {} }, true);
    const watcher = await watch(world);
    world.engine.setFull(true);
    for (const clientId of ['a', 'a', 'b']) (await world.connected({ clientId })).send(bye);
    await world.connected({ clientId: 'b' });
    deepEqual(await changesAt(watcher), []);
    world.engine.setFull(false);
    await world.sync();
    deepEqual(await changesAt(watcher), ['a normal', 'b on']);
  });

  test('turning it on removes what clients retained there, and turning it off removes the records', async () => {
    const off = await durableWorld({}, true);
    const client = await off.connected({ clientId: 'a' });
    for (const topic of ['$presence/b', '$presence/100%'])
      await published(client, topic, 'mine', { retain: true });
    const restart = async (engine: typeof off.engine, presence?: object) => {
      const world = testBroker({ engine, presence }, off.clock);
      await world.clock.advance(1000);
      return world;
    };
    let engine = off.engine.crash();
    equal((await restart(engine)).broker.metrics.retainedMessages, 2, 'they stay while it is off');
    engine = engine.crash();
    const on = await restart(engine, {});
    await on.connected({ clientId: 'c' });
    deepEqual(await changesAt(await watch(on)), ['c on']);
    equal((await restart(engine.crash())).broker.metrics.retainedMessages, 0);
  });

  test('with emqxTopics, the events reach subscribers on other homes', async () => {
    const world = await meshWorld(['a', 'b'], { broker: { presence: { emqxTopics: true } } });
    const watcher = await world.connected(world.keyOn('a', 'watcher'));
    await subscribe(watcher, '$SYS/brokers/+/clients/#', { qos: 0 });
    await world.clock.advance(200);
    const id = world.keyOn('b', 'device');
    (await world.connected(id)).send(bye);
    await world.clock.advance(200);
    deepEqual(
      ((await arrivedAt(watcher)) as PublishPacket[]).map(({ topic }) => topic),
      ['connected', 'disconnected'].map(event => `$SYS/brokers/godwit/clients/${id}/${event}`),
    );
  });

  test('while it is off, a stored session still knows how its client left', async () => {
    const world = testBroker();
    const properties = { sessionExpiryInterval: 60 };
    const client = await world.connected({ clientId: 'a', username: 'ada', properties });
    const { remoteAddress, remotePort } = world.broker.inspector.session('a')!.connection!;
    client.send(publishOf('$presence/free', 'x', { retain: true }));
    await world.settle();
    client.stream.destroy();
    await world.settle();
    const atMs = world.clock.wallMs();
    deepEqual(world.broker.inspector.session('a')!.departure, {
      atMs,
      reason: 'connection_lost',
      username: 'ada',
      remoteAddress,
      remotePort,
    });
    equal(world.broker.metrics.retainedMessages, 1);
  });

  test('wrong options are refused', () => {
    throws(() => new Broker({ presence: { keepSeconds: 0 } }), /presence.keepSeconds: is 0/);
    throws(() => new Broker({ presence: { keepSecond: 1 } as object }), /keepSeconds/);
    throws(() => new Broker({ presence: {}, features: { retain: false } }), /features.retain/);
  });
});
