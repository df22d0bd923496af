/** A group's stored queue with crashes, a full disk, other versions' data and leaving homes. */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType, ReasonCode } from '@godwit/protocol';
import { readArchive } from '../archive/archive-reader.ts';
import { ArchiveWriter } from '../archive/archive-writer.ts';
import { Durability } from '../durable/durability.ts';
import { HandEngine } from '../testing/hand-engine.ts';
import { numbers, published } from '../testing/mesh-clients.ts';
import { publishOf, subscribe, textOf } from '../testing/test-broker.ts';
import { jobsFilter, sorted, Workshop } from '../testing/workshop.ts';

const inMemory = { sessionExpiryInterval: 0 };

/** A backlog of twelve messages on home a, whose only worker is offline. */
async function withBacklog(qos: 1 | 2 = 1): Promise<Workshop> {
  const shop = await Workshop.open();
  (await shop.worker('away', 'a', {}, qos)).stream.destroy();
  await shop.send(12, { qos });
  return shop;
}

/** Stops home a, and starts it on an export of its data. */
async function exportAndImport({ world }: Workshop): Promise<void> {
  world.crash('a');
  const [source, target] = [world.engines.get('a')!, new HandEngine(true)];
  const writer = new ArchiveWriter(target);
  await source.start();
  await writer.start();
  for await (const record of readArchive(source)) await writer.add(record);
  await writer.finish();
  world.engines.set('a', target.crash());
  await world.heal();
}

for (const home of ['a', 'b']) {
  for (const qos of [1, 2] as const) {
    for (const syncs of [0, 1, 2, 3]) {
      test(`a crash after ${syncs} syncs of QoS ${qos} to home ${home} loses and repeats nothing`, async t => {
        const shop = await withBacklog(qos);
        const { world } = shop;
        const other = await shop.connect('other', home);
        // The worker's own messages keep it busy until the disks stand still.
        await subscribe(other, 'own', { qos: 1 });
        for (const text of ['100', '101']) await published(shop.boss, 'own', text);
        const own = await shop.hold(other);
        await subscribe(other, '$share/workers/jobs/#', { qos });
        for (const engine of world.engines.values()) {
          engine.isAutomatic = false;
          // An entry may be durable while the marks are not.
          t.mock.method(engine.accepts, 'writeMarks', () => {});
        }
        for (const { packetId } of own)
          other.send({ type: PacketType.puback, packetId, reasonCode: 0 });
        await world.clock.advance(200);
        ok(shop.group('a')!.waitingMessages! < 12);
        for (const name of ['a', home, 'a'].slice(0, syncs)) {
          world.engines.get(name)!.sync();
          await world.clock.advance(10);
        }
        await shop.restart();
        const texts = await shop.work(await shop.connect('other', home));
        deepEqual(texts.slice(0, -2), numbers(12));
      });
    }
  }

  for (const diesTogether of [false, true]) {
    test(`a message stays stored while a worker in memory on home ${home} has it (threads: ${diesTogether})`, async () => {
      const shop = await Workshop.open({}, { mesh: { diesTogether } });
      (await shop.worker('away', 'b')).stream.destroy();
      const worker = await shop.worker('worker', home, inMemory);
      await shop.world.clock.advance(1000);
      await shop.send(6);
      const [first, second] = await shop.hold(worker);
      worker.send({ type: PacketType.puback, packetId: second.packetId, reasonCode: 0 });
      await shop.world.clock.advance(1000);
      shop.sync();
      await shop.restart();
      await shop.world.clock.advance(10_000);
      const rest = await shop.work(await shop.connect('away', 'b'));
      deepEqual(sorted([...rest, textOf(second)]), numbers(6));
      ok(rest.includes(textOf(first)));
    });
  }

  test(`QoS 2 that a worker in memory on home ${home} was sent goes to no other`, async () => {
    const shop = await withBacklog(2);
    const sent = await shop.hold(await shop.worker('worker', home, inMemory, 2));
    deepEqual(sent.map(textOf), ['0', '1']);
    await shop.restart();
    deepEqual(await shop.work(await shop.connect('away', 'a')), numbers(12).slice(2));
  });

  test(`the backlog of another strategy goes to a worker on home ${home}, past other messages`, async () => {
    const shop = await Workshop.open({ sharedStrategy: 'round-robin' });
    // This session keeps the jobs' entries in the log, so only the worker's mark says that they have gone.
    const archive = await shop.connect('archive', 'a');
    await subscribe(archive, 'jobs/#');
    archive.stream.destroy();
    const old = await shop.worker('old', 'a');
    await subscribe(old, 'own');
    await subscribe(old, '$share/second/mail', { qos: 1 });
    old.send({ type: PacketType.disconnect, reasonCode: 0 });
    await shop.world.clock.advance(100);
    for (const text of numbers(12)) {
      await published(shop.boss, 'own', `1${text}00`);
      await published(shop.boss, 'mail', `2${text}00`);
      await published(shop.boss, 'jobs/any', text);
    }
    shop.options.sharedStrategy = 'balanced';
    await shop.restart();
    deepEqual(await shop.work(await shop.worker('new', home, inMemory)), numbers(12));
    shop.sync();
    await (home === 'a' ? exportAndImport(shop) : shop.restart());
    const kept = numbers(12).flatMap(text => [`1${text}00`, `2${text}00`]);
    deepEqual(await shop.work(await shop.connect('old', 'a')), sorted(kept));
  });

  test(`QoS 2 in a member's own queue holds up no job for home ${home}, and is reported`, async () => {
    const shop = await Workshop.open({ sharedStrategy: 'round-robin' });
    const clientId = shop.world.keyOn('a', 'old');
    const old = await shop.worker('old', 'a', {}, 2);
    await subscribe(old, 'own', { qos: 2 });
    old.send({ type: PacketType.disconnect, reasonCode: 0 });
    await shop.world.clock.advance(100);
    await shop.send(3, { qos: 2 });
    await shop.send(1, { qos: 2, topic: 'own' });
    await shop.send(12, {}, 3);
    shop.options.sharedStrategy = 'balanced';
    await shop.restart();
    const broker = shop.world.brokers.get('a')!;
    const stalled = (): unknown[] =>
      Array.from(broker.inspector.stalledGroups(10), one => [one.clientId, one.waitingMessages]);
    await shop.world.clock.advance(15_000);
    deepEqual([shop.group('a')!.waitingMessages, shop.group('a')!.load, stalled()], [12, 13, []]);
    const worker = await shop.worker('new', home, {}, 2);
    deepEqual(await shop.work(worker, 12), numbers(12).slice(3));
    deepEqual([shop.group('a')!.waitingMessages, stalled()], [3, [[clientId, 3]]]);
    broker.endSession(clientId);
    deepEqual([await shop.work(worker), stalled()], [numbers(3), []]);
  });

  test(`a message that must be written for a worker on home ${home} waits for room on the disk`, async () => {
    const qos = home === 'a' ? 2 : 1;
    const shop = await withBacklog(qos);
    const engine = shop.world.engines.get('a')!;
    if (home === 'b') engine.setFull(true);
    const worker = await (home === 'a' ? shop.connect('away', 'a') : shop.worker('other', 'b'));
    engine.setFull(true);
    const first = await shop.work(worker, 13);
    ok(first.length <= 2 && shop.group('a')!.stalledSeconds! >= 10);
    engine.setFull(false);
    deepEqual(sorted([...first, ...(await shop.work(worker))]), numbers(12));
  });
}

test('a stored backlog is delivered after a change to another strategy', async () => {
  const shop = await withBacklog();
  shop.options.sharedStrategy = 'round-robin';
  await shop.restart();
  deepEqual(await shop.work(await shop.connect('away', 'a')), numbers(12));
});

test('a worker that left under another strategy keeps the jobs of a group without members', async () => {
  const shop = await Workshop.open({ sharedStrategy: 'round-robin' });
  const old = await shop.worker('old', 'a');
  // Only the worker of some group returns jobs.
  await subscribe(old, '$share/second/mail', { qos: 1 });
  await shop.send(6);
  await shop.leave(old);
  shop.sync();
  shop.options.sharedStrategy = 'balanced';
  await shop.restart();
  const back = await shop.connect('old', 'a');
  await shop.world.clock.advance(10_000);
  deepEqual(await shop.work(back, 8), numbers(6));
});

test('an export has the waiting and the lent messages', async () => {
  const shop = await withBacklog();
  const worker = await shop.worker('worker', 'a', inMemory);
  const [, { packetId }] = await shop.hold(worker);
  worker.send({ type: PacketType.puback, packetId, reasonCode: 0 });
  await shop.hold(worker);
  shop.sync();
  await exportAndImport(shop);
  deepEqual(await shop.work(await shop.connect('away', 'a')), numbers(12).toSpliced(1, 1));
});

test('workers empty a full disk, and leave no entry behind', async () => {
  const shop = await withBacklog();
  const engine = shop.world.engines.get('a')!;
  const worker = await shop.connect('away', 'a');
  await shop.hold(worker).then(held => {
    engine.setFull(true);
    for (const { packetId } of held)
      worker.send({ type: PacketType.puback, packetId, reasonCode: 0 });
  });
  deepEqual((await shop.hold(worker)).map(textOf), ['2', '3']);
  worker.stream.destroy();
  deepEqual(await shop.work(await shop.connect('away', 'a')), numbers(12).slice(2));
  equal(engine.accepts.held.size, 0);
});

test('a worker on another home gets jobs after a full disk has refused some for it', async t => {
  const shop = await Workshop.open();
  await shop.worker('stuck', 'a');
  await shop.send(2);
  const worker = await shop.worker('other', 'b', { receiveMaximum: 1 });
  await shop.world.clock.advance(1000);
  const { accepts } = shop.world.engines.get('a')!;
  t.mock.method(accepts, 'offer', () => 0, { times: 1 });
  equal(await published(shop.boss, 'jobs/any', 'refused'), ReasonCode.quotaExceeded);
  accepts.drained();
  await shop.send(6, {}, 2);
  deepEqual(await shop.work(worker), numbers(6).slice(2));
});

test('a backlog that has to be read from the disk is delivered', async () => {
  const shop = await withBacklog();
  const { accepts } = shop.world.engines.get('a')!;
  for (const at of accepts.held.keys()) accepts.slow.add(at);
  deepEqual(await shop.work(await shop.connect('away', 'a'), 0.1), numbers(12));
});

test('a leaving home gives its backlog away first', async () => {
  const shop = await Workshop.open();
  const clientId = shop.world.keyOn('b', 'away');
  (await shop.worker('away', 'b')).stream.destroy();
  await shop.send(12);
  equal(shop.group('b')!.waitingMessages, 12);
  const { held, coming } = shop.world.engines.get('b')!.accepts;
  for (const [at, { bytes }] of held)
    coming.set(at, new Promise(read => shop.world.clock.after(20_000, () => read(bytes))));
  await shop.world.resize(['a']);
  shop.world.crash('b');
  deepEqual(await shop.work(await shop.world.lasting(clientId)), numbers(12));
});

test('a message stays stored while the home of a stored member may be out of reach', async () => {
  const shop = await Workshop.open();
  const { world } = shop;
  (await shop.worker('away', 'b')).stream.destroy();
  world.crash('a');
  world.crash('b');
  await world.start('a');
  await world.clock.advance(5000);
  shop.boss = await world.connected(world.keyOn('a', 'boss'));
  // The first message after a start waits for the other home, for one lease.
  shop.boss.send(publishOf('other', '', { qos: 1 }));
  await world.clock.advance(5000);
  await shop.boss.expect({ type: PacketType.puback });
  await shop.worker('small', 'a', { ...inMemory, maximumPacketSize: 100 });
  await shop.send(3);
  await shop.send(6, { properties: { contentType: 'x'.repeat(100) } }, 3);
  await shop.restart();
  deepEqual(await shop.work(await shop.connect('away', 'b')), numbers(6));
});

test('a waiting message that no known member can take stays while another home is out of reach', async () => {
  const shop = await Workshop.open();
  const { world } = shop;
  (await shop.worker('away', 'a')).stream.destroy();
  await shop.send(3, { properties: { contentType: 'x'.repeat(100) } });
  (await shop.worker('other', 'b')).stream.destroy();
  await world.clock.advance(100);
  shop.sync();
  world.crash('a');
  world.crash('b');
  await world.start('a');
  await world.clock.advance(10_000);
  await shop.hold(await shop.connect('away', 'a', { maximumPacketSize: 100 }));
  await world.heal();
  deepEqual(await shop.work(await shop.connect('other', 'b')), numbers(3));
});

test('a backlog outlives its last local member while another home is out of reach', async () => {
  const shop = await withBacklog();
  const { world } = shop;
  (await shop.worker('other', 'b')).stream.destroy();
  await world.clock.advance(100);
  shop.sync();
  world.crash('a');
  world.crash('b');
  await world.start('a');
  await world.clock.advance(10_000);
  world.brokers.get('a')!.endSession(world.keyOn('a', 'away'));
  await world.heal();
  deepEqual(await shop.work(await shop.connect('other', 'b')), numbers(12));
});

test('a record that a full disk refuses leaves nothing behind', async t => {
  const shop = await Workshop.open();
  const engine = shop.world.engines.get('a')!;
  const worker = await shop.connect('worker', 'a', inMemory);
  const begun = t.mock.method(Durability.prototype, 'begin').mock;
  const ended = t.mock.method(Durability.prototype, 'end').mock;
  engine.setFull(true);
  await subscribe(worker, jobsFilter, { qos: 1 });
  await shop.world.clock.advance(3500);
  ok(begun.callCount() > 1);
  equal(ended.callCount(), begun.callCount());
  engine.setFull(false);
  await shop.send(6);
  deepEqual(await shop.work(worker), numbers(6));
});

test('the record of a group that has ended is removed', async () => {
  const shop = await withBacklog();
  const { sessions, accepts } = shop.world.engines.get('a')!;
  const hasRecord = (): boolean => sessions.values.has('\0$share/workers/jobs/#');
  ok(hasRecord());
  shop.world.brokers.get('a')!.endSession(shop.world.keyOn('a', 'away'));
  await shop.world.clock.advance(70_000);
  deepEqual([hasRecord(), accepts.held.size], [false, 0]);
});

/** The ways in which a job meets the full disk of home b, where it waits for a second attempt. */
const waysToAFullDisk: Record<string, (shop: Workshop) => Promise<unknown>> = {
  'from another home': shop => shop.send(1),
  async 'from a publisher that cannot be refused'({ world }) {
    const old = await world.connected(world.keyOn('b', 'old'), { protocolVersion: 4 });
    old.send(publishOf('jobs/any', '0', { qos: 1, packetId: 1 }));
  },
  async 'as a will'({ world }) {
    const will = { topic: 'jobs/any', payload: Buffer.from('0'), qos: 1, retain: false } as const;
    (await world.connected(world.keyOn('b', 'dying'), { will })).stream.destroy();
  },
};

for (const [way, sendJob] of Object.entries(waysToAFullDisk))
  test(`a job that waits for the disk ${way} outlasts its home's last worker`, async () => {
    const shop = await Workshop.open();
    const { clock, engines } = shop.world;
    (await shop.worker('away', 'a')).stream.destroy();
    const last = await shop.worker('last', 'b', inMemory);
    await clock.advance(2000);
    engines.get('b')!.isFull = true;
    await sendJob(shop);
    await clock.advance(100);
    last.stream.destroy();
    await clock.advance(12_000);
    engines.get('b')!.setFull(false);
    deepEqual(await shop.work(await shop.connect('away', 'a')), ['0']);
    await clock.advance(12_000);
    ok(!engines.get('b')!.sessions.values.has(`\0${jobsFilter}`));
  });
