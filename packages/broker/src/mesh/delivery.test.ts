import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { RawClient } from '@godwit/testkit';
import { readArchive } from '../archive/archive-reader.ts';
import { ArchiveWriter } from '../archive/archive-writer.ts';
import { homeOf } from '../shares/share-map.ts';
import { HandEngine } from '../testing/hand-engine.ts';
import { numbers, published, textsAt } from '../testing/mesh-clients.ts';
import { type MeshWorld, meshWorld, type WorldOptions } from '../testing/mesh-world.ts';
import { publishOf, subscribe } from '../testing/test-broker.ts';

/** A publisher on home a, and a stored session on home b that has subscribed to `t/#`. */
async function pair(options?: WorldOptions) {
  const world = await meshWorld(['a', 'b', 'c'], options);
  const id = world.keyOn('b', 'sub');
  const publisher = await world.connected(world.keyOn('a', 'pub'));
  const subscriber = await world.lasting(id);
  await subscribe(subscriber, 't/#');
  const peersOfA = () => world.brokers.get('a')!.mesh!.status().peers;
  return { world, id, publisher, subscriber, peersOfA };
}

for (const disk of ['none', 'automatic'] as const) {
  for (const qos of [0, 1, 2] as const) {
    test(`QoS ${qos} crosses once, in order, and only to a home with subscribers (disk: ${disk})`, async () => {
      const { world, publisher, subscriber, peersOfA } = await pair({ disk });
      const old = await world.connected(world.keyOn('b', 'old'), { protocolVersion: 4 });
      await subscribe(old, 't/+');
      for (const text of numbers(10))
        publisher.send(publishOf('t/1', text, { qos, packetId: qos && Number(text) + 1 }));
      assert.deepEqual(await textsAt(subscriber), numbers(10));
      assert.deepEqual(await textsAt(old), numbers(10));
      assert.deepEqual(
        peersOfA().map(peer => [peer.messagesSent, peer.queuedMessages]),
        [
          [10, 0],
          [0, 0],
        ],
      );
    });
  }
}

test('a filter is withdrawn with its last subscriber', async () => {
  const { world, id, publisher } = await pair();
  world.brokers.get('b')!.endSession(id);
  await world.clock.settle();
  assert.equal(await published(publisher, 't/1', 'x'), 0x10);
});

test('filters beyond the first 256 of a home are added and withdrawn like those', async () => {
  const { world, id, publisher, subscriber, peersOfA } = await pair();
  for (let n = 0; n < 260; n += 1) await subscribe(subscriber, `own/${n}`);
  // The third message uses a cached route, which the new filter has to make stale.
  for (const text of numbers(3)) assert.equal(await published(publisher, 'late/1', text), 0x10);
  await subscribe(subscriber, 'late/#');
  for (const topic of ['late/1', 'own/259']) await published(publisher, topic, topic);
  assert.deepEqual(await textsAt(subscriber), ['late/1', 'own/259']);
  assert.equal(peersOfA()[0].filters, 262);
  world.brokers.get('b')!.endSession(id);
  await world.clock.settle();
  assert.equal(await published(publisher, 'late/1', 'x'), 0x10);
  assert.equal(peersOfA()[0].filters, 0);
});

test('a home closes the connection of a foreign client and assigns its own identifiers', async () => {
  const { world, id } = await pair();
  const client = () => new RawClient(world.streamTo('a'), { clock: world.clock });
  await assert.rejects(client().connect({ clientId: id }));
  for (let i = 0; i < 10; i += 1) {
    const { properties } = await client().connect({ clientId: '' });
    assert.equal(homeOf(world.map, properties!.assignedClientIdentifier!), 'a');
  }
});

async function exportAndImport(world: MeshWorld, home: string): Promise<void> {
  const copy = new HandEngine(true);
  const writer = new ArchiveWriter(copy);
  await writer.start();
  for await (const record of readArchive(world.engines.get(home)!)) await writer.add(record);
  await writer.finish();
  world.engines.set(home, copy.crash());
}

test('an export remembers which messages of a peer have arrived', async () => {
  const { world, id, publisher } = await pair();
  await published(publisher, 't/1', 'once');
  await world.clock.settle();
  world.crash('a');
  world.crash('b');
  await exportAndImport(world, 'b');
  await world.start('a');
  assert.equal(world.brokers.get('a')!.mesh!.status().peers[0].queuedMessages, 1);
  await world.heal();
  assert.deepEqual(await textsAt(await world.lasting(id)), ['once']);
});

test('messages on the way survive crashes, an export and an import, and keep ageing', async () => {
  const { world, id, publisher } = await pair();
  world.crash('b');
  await published(publisher, 't/1', 'expired', { properties: { messageExpiryInterval: 5 } });
  await published(publisher, 't/1', 'kept', {
    properties: { messageExpiryInterval: 60, contentType: 'x' },
  });
  world.crash('a');
  await exportAndImport(world, 'a');
  await world.clock.advance(10_000);
  await world.heal();
  const subscriber = await world.lasting(id);
  await subscriber.expect({
    type: PacketType.publish,
    properties: { messageExpiryInterval: 50, contentType: 'x' },
  });
  await subscriber.expectNothing();
});

test('time in a stalled link counts against Message Expiry', async () => {
  const { world, publisher, subscriber } = await pair();
  world.silence();
  for (const seconds of [2, 9]) {
    await published(publisher, 't/1', `${seconds}`, {
      properties: { messageExpiryInterval: seconds },
    });
  }
  await world.clock.advance(4000);
  world.endSilence();
  assert.deepEqual(await textsAt(subscriber), ['9']);
});

test('a queue for another home empties although its message has expired after a restart', async () => {
  // The hash of a peer's name decides which home would take its record for an offline session.
  const names = ['a', 'b', 'c'];
  for (const from of names) {
    const world = await meshWorld(names);
    for (const home of names) await subscribe(await world.lasting(world.keyOn(home, 'sub')), 't');
    const publisher = await world.connected(world.keyOn(from, 'pub'));
    const others = names.filter(home => home !== from);
    for (const home of others) world.crash(home);
    await published(publisher, 't', 'x', { properties: { messageExpiryInterval: 2 } });
    world.crash(from);
    const started = world.start(from);
    await world.clock.advance(15_000);
    await Promise.all([
      started,
      ...others.map(home => world.start(home)),
      world.clock.advance(15_000),
    ]);
    const { peers } = world.brokers.get(from)!.mesh!.status();
    assert.deepEqual(
      peers.map(peer => peer.queuedMessages),
      [0, 0],
      from,
    );
  }
});

test('SUBACK waits for the lease of a silent home, which then keeps every message', async () => {
  const { world, publisher, subscriber } = await pair();
  await world.clock.advance(1000);
  world.silence();
  const options = { qos: 1, noLocal: false, retainAsPublished: false, retainHandling: 0 } as const;
  const subscriptions = ['new', '$share/g/job'].map(filter => ({ filter, ...options }));
  const other = await world.lasting(world.keyOn('c', 'member'));
  subscriber.send({ type: PacketType.subscribe, packetId: 2, subscriptions });
  other.send({ type: PacketType.subscribe, packetId: 2, subscriptions: subscriptions.slice(1) });
  await world.clock.advance(2000);
  await subscriber.expectNothing();
  await world.clock.advance(1300);
  await subscriber.expect({ type: PacketType.suback });
  await published(publisher, 'new', 'plain');
  await published(publisher, 'job', 'shared');
  await world.heal();
  assert.deepEqual(
    [...(await textsAt(subscriber)), ...(await textsAt(other))],
    ['plain', 'shared'],
  );
});

test('a full queue for a dead home refuses publishers and loses nothing', async () => {
  const { world, id, publisher } = await pair({ mesh: { queueBytesMax: 1000 } });
  world.crash('b');
  const codes = [];
  for (const text of numbers(6)) codes.push(await published(publisher, 't/1', text));
  assert.deepEqual(codes, [0, 0, 0, 0, 0x97, 0x97]);
  await world.heal();
  assert.deepEqual(await textsAt(await world.lasting(id)), numbers(4));
});

test('a full disk on the receiving home makes publishers wait', async () => {
  const { world, publisher, subscriber } = await pair({ mesh: { queueBytesMax: 1000 } });
  world.engines.get('b')!.setFull(true);
  for (const text of numbers(4)) await published(publisher, 't/1', text);
  publisher.send(publishOf('t/1', '4', { qos: 1 }));
  await publisher.expectNothing();
  world.engines.get('b')!.setFull(false);
  await publisher.expect({ type: PacketType.puback, reasonCode: 0 });
  assert.deepEqual(await textsAt(subscriber), numbers(5));
});

test('a home that waits for its disk notices that the sender has restarted', async () => {
  const { world, publisher, subscriber } = await pair();
  await subscribe(subscriber, 'light', { qos: 0 });
  await published(publisher, 'light', 'first');
  world.engines.get('b')!.setFull(true);
  await published(publisher, 't/1', 'stored');
  world.crash('a');
  await world.heal();
  world.brokers.get('a')!.publish('light', 'second', { qos: 1 });
  await world.clock.settle();
  world.engines.get('b')!.setFull(false);
  assert.deepEqual(await textsAt(subscriber), ['first', 'stored', 'second']);
});

test('the policy reject refuses publishers on other homes, but only for the full queue', async () => {
  const { world, id, publisher } = await pair({
    broker: { queueFullPolicy: 'reject', limits: { queueMessagesMax: 2 } },
  });
  world.brokers.get('b')!.disconnect(id);
  world.isolate('b');
  for (const text of numbers(4)) assert.equal(await published(publisher, 't/1', text), 0);
  await world.heal();
  assert.equal(await published(publisher, 't/1', 'refused'), 0x97);
  assert.equal(await published(publisher, 'other', 'x'), 0x10);
  assert.deepEqual(await textsAt(await world.lasting(id)), numbers(4));
  await world.clock.advance(100);
  assert.equal(await published(publisher, 't/1', 'x'), 0);
});

test('an overloaded home leaves messages for a full queue with their sender', async () => {
  let bytes = 0;
  const limits = { queueMessagesMax: 2, memoryBytesMax: 2 ** 30 };
  const { world, id, publisher, peersOfA } = await pair({
    broker: { queueFullPolicy: 'reject', limits, memoryBytes: () => bytes },
  });
  world.brokers.get('b')!.disconnect(id);
  world.isolate('b');
  for (const text of numbers(4)) await published(publisher, 't/1', text);
  bytes = 2 ** 31;
  await world.clock.advance(5000);
  await world.heal();
  assert.ok(peersOfA()[0].queuedMessages >= 2);
  bytes = 0;
  await world.clock.advance(15_000);
  assert.deepEqual(await textsAt(await world.lasting(id)), numbers(4));
});

test('a message that a member leaves behind waits for a full disk', async () => {
  const { world, id, publisher, subscriber } = await pair();
  await subscribe(subscriber, '$share/g/job');
  await published(publisher, 'job', 'x');
  const next = await world.connected(world.keyOn('c', 'next'));
  await subscribe(next, '$share/g/job');
  world.engines.get('b')!.setFull(true);
  world.brokers.get('b')!.endSession(id);
  await next.expectNothing();
  world.engines.get('b')!.setFull(false);
  assert.deepEqual(await textsAt(next), ['x']);
});

test('a restarted sender loses nothing if its first link breaks at any moment', async () => {
  for (let turns = 0; turns < 8; turns += 1) {
    const { world, publisher, subscriber } = await pair({ disk: 'none' });
    await published(publisher, 't/1', 'before');
    await world.clock.settle();
    world.crash('a');
    await world.start('a');
    world.brokers.get('a')!.publish('t/1', 'after', { qos: 1 });
    const cut = (left: number): void =>
      left === 0 ? world.isolate('a') : world.clock.defer(() => cut(left - 1));
    cut(turns);
    await world.clock.settle();
    await world.heal();
    assert.deepEqual(await textsAt(subscriber), ['before', 'after']);
  }
});

test('a will crosses once after its home has crashed, and $SYS does not cross', async () => {
  const { world, subscriber } = await pair();
  await subscribe(subscriber, '$SYS/#');
  world.brokers.get('a')!.publish('$SYS/x', 'of a', { retain: true });
  world.brokers.get('b')!.publish('$SYS/x', 'of b', { retain: true });
  await world.connected(world.keyOn('a', 'w'), { will: publishOf('t/will', 'gone', { qos: 1 }) });
  for (let i = 0; i < 2; i += 1) {
    world.crash('a');
    await world.heal();
  }
  assert.deepEqual(await textsAt(subscriber), ['of b', 'gone']);
});

test('a group shares evenly across homes, and passes on what a dead member was sent', async () => {
  const { world, publisher } = await pair();
  const members = [];
  for (const [i, home] of ['a', 'b', 'b', 'c'].entries()) {
    members.push(await world.connected(world.keyOn(home, `m${i}-`)));
    await subscribe(members[i], '$share/g/job');
  }
  for (const text of numbers(12)) await published(publisher, 'job', text);
  for (const member of members) assert.equal((await textsAt(member)).length, 3);
  world.silence();
  for (const text of numbers(8)) await published(publisher, 'job', text);
  world.crash('b');
  await world.heal();
  await world.clock.advance(12_000);
  assert.deepEqual(
    [...(await textsAt(members[0])), ...(await textsAt(members[3]))].sort(),
    numbers(8),
  );
});

test('retained messages have one home each and are found from all, over many pages', async () => {
  const world = await meshWorld(['a', 'b', 'c']);
  const texts = numbers(600).map(text => text.padStart(500, '0'));
  for (const text of texts)
    world.brokers.get('a')!.publish(`r/${Number(text)}`, text, { retain: true });
  const subscriber = await world.connected(world.keyOn('b', 'sub'));
  await subscribe(subscriber, 'r/+');
  assert.deepEqual((await textsAt(subscriber)).sort(), texts);
  for (const [home, { metrics }] of world.brokers) {
    assert.equal(
      metrics.retainedMessages,
      numbers(600).filter(n => homeOf(world.map, `r/${n}`) === home).length,
    );
  }
});

test('subscribers share one copy of a large retained message from another home', async () => {
  const world = await meshWorld(['a', 'b']);
  const topic = world.keyOn('a', 'r/');
  const text = 'x'.repeat(200_000);
  world.brokers.get('a')!.publish(topic, text, { retain: true });
  const clients = [];
  for (const n of numbers(4)) clients.push(await world.connected(world.keyOn('b', `sub-${n}`)));
  for (const client of clients) {
    client.stream.pause();
    client.send({
      type: PacketType.subscribe,
      packetId: 1,
      subscriptions: [
        { filter: 'r/#', qos: 0, noLocal: false, retainAsPublished: false, retainHandling: 0 },
      ],
    });
  }
  await world.clock.advance(1000);
  assert.equal(Math.floor(world.brokers.get('b')!.memory.holders.outgoing / text.length), 1);
  for (const client of clients) {
    client.stream.resume();
    await client.expect({ type: PacketType.suback });
    assert.deepEqual(await textsAt(client), [text]);
  }
});

test('a retained message of a dead home is acknowledged and found once that home is back', async () => {
  const { world, publisher, subscriber } = await pair();
  const [near, far] = ['a', 'c'].map(home => world.keyOn(home, 'r/'));
  await published(publisher, near, 'near', { retain: true });
  await published(publisher, far, 'old', { retain: true });
  world.crash('c');
  await world.clock.advance(4000);
  publisher.send(publishOf(far, 'new', { qos: 1, retain: true }));
  await publisher.expectNothing();
  await subscribe(subscriber, 'r/#');
  assert.deepEqual(await textsAt(subscriber), ['near']);
  await world.heal();
  await publisher.expect({ type: PacketType.puback });
  assert.deepEqual(await textsAt(subscriber), ['new']);
});

test('a home at its retained limit keeps what was on the way, and the others then refuse', async () => {
  const { world, publisher } = await pair({ broker: { limits: { retainedMessagesMax: 1 } } });
  const codes = [];
  for (const n of numbers(3))
    codes.push(await published(publisher, world.keyOn('c', `r/${n}/`), n, { retain: true }));
  assert.deepEqual(codes, [0x10, 0x10, 0x97]);
  world.crash('c');
  await world.heal();
  assert.equal(world.brokers.get('c')!.metrics.retainedMessages, 2);
});

test('a request gets its answer, or an error that names the cause', async () => {
  const world = await meshWorld(['a', 'b']);
  const [a, b] = ['a', 'b'].map(home => world.brokers.get(home)!.mesh!);
  const body = new Uint8Array(300_000).fill(7);
  b.serve('echo', bytes => bytes);
  b.serve('mute', () => new Promise(() => {}));
  const checks = Promise.all([
    a.ask('b', 'echo', body).then(answer => assert.deepEqual(answer, body)),
    assert.rejects(a.ask('b', 'none', body), /has no service none/),
    assert.rejects(a.ask('b', 'mute', body, 50), /did not answer in time/),
    assert.rejects(a.ask('b', 'mute', body), /link to home b has ended/),
    assert.rejects(a.ask('x', 'echo', body), /not linked/),
  ]);
  await world.clock.advance(100);
  world.crash('b');
  await world.clock.settle();
  await checks;
});

for (const sharedStrategy of ['sticky-topic', 'sticky-client'] as const) {
  test(`${sharedStrategy} keeps one member and the order across homes`, async () => {
    const homes = ['a', 'b', 'c'];
    const world = await meshWorld(homes, { broker: { sharedStrategy } });
    const members = [];
    const publishers = [];
    for (const [i, home] of homes.entries()) {
      publishers.push(await world.connected(world.keyOn(home, 'p')));
      members.push(await world.connected(world.keyOn(home, 'm')));
      await subscribe(members[i], '$share/g/+');
    }
    for (const [i, text] of numbers(9).entries()) {
      if (sharedStrategy === 'sticky-topic') await published(publishers[i % 3], 'job', text);
      else await published(publishers[0], text, text);
      await world.clock.advance(500);
    }
    const received = [];
    for (const member of members) received.push(await textsAt(member));
    assert.deepEqual(
      received.filter(texts => texts.length > 0),
      [numbers(9)],
    );
  });
}
