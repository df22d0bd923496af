/** An UNSUBSCRIBE ends a membership, and what was acknowledged before it stays owed. [MQTT-3.10.4-2] */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { describe, test } from 'node:test';
import { encodePacket, type Packet, PacketType } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import { writeSubscription } from '../format/session-record.ts';
import { formerFilterOf } from '../routing/former-filter.ts';
import { numbers, published } from '../testing/mesh-clients.ts';
import { arrivedAt, publishOf, subscribe } from '../testing/test-broker.ts';
import { jobsFilter, sorted, Workshop } from '../testing/workshop.ts';

const unsubscribe: Packet = { type: PacketType.unsubscribe, packetId: 1, filters: [jobsFilter] };

async function isAnswered(client: RawClient): Promise<boolean> {
  return (await arrivedAt(client)).some(({ type }) => type === PacketType.unsuback);
}

/** Checks that no home holds anything for the group. */
async function assertForgotten({ world }: Workshop): Promise<void> {
  await world.clock.advance(12_000);
  for (const [home, { inspector, memory }] of world.brokers) {
    deepEqual([[...inspector.groups()], inspector.miscounts()], [[], []]);
    equal(memory.holders.subscriptions, 0);
    const engine = world.engines.get(home);
    equal(engine?.subscriptions.values.size ?? 0, 0);
    ok(!engine?.sessions.values.has(`\0${jobsFilter}`));
  }
}

for (const disk of ['automatic', 'none'] as const)
  for (const home of ['a', 'b'])
    describe(`a worker on home ${home} with the disk "${disk}"`, () => {
      for (const sessionExpiryInterval of [3600, 0])
        for (const qos of [1, 2] as const)
          test(`gets the backlog and no later job (expiry: ${sessionExpiryInterval}, QoS ${qos})`, async () => {
            const shop = await Workshop.open({}, { disk });
            const last = await shop.worker('last', home, { sessionExpiryInterval }, qos);
            await shop.send(20, { qos });
            await shop.leave(last);
            const next = await shop.worker('next', 'a', { sessionExpiryInterval: 0 });
            await shop.send(30, {}, 20);
            next.stream.destroy();
            deepEqual(await shop.work(last), numbers(20));
            await assertForgotten(shop);
          });

      test('leaves the backlog to the other member, and does not get it when that one ends', async () => {
        const shop = await Workshop.open({}, { disk });
        const leaving = await shop.worker('leaving', 'a');
        await shop.send(20);
        (await shop.worker('other', home, { receiveMaximum: 1 })).stream.destroy();
        await shop.leave(leaving);
        await shop.world.clock.advance(1000);
        ok(shop.group(home)!.waitingMessages! >= 17);
        shop.world.brokers.get(home)!.endSession(shop.world.keyOn(home, 'other'));
        deepEqual(await shop.work(leaving), ['0', '1']);
        await assertForgotten(shop);
      });

      test('loses no job if it leaves at the same moment as the other member', async () => {
        const shop = await Workshop.open({}, { disk });
        const workers = [await shop.worker('one', 'a'), await shop.worker('two', home)];
        await shop.send(40);
        for (const one of workers) one.send(unsubscribe);
        await shop.world.clock.advance(2000);
        const done = [...(await shop.work(workers[0])), ...(await shop.work(workers[1]))];
        deepEqual(sorted(done), numbers(40));
        await assertForgotten(shop);
      });

      test('is forgotten by each group that it has left, although it is never idle', async () => {
        const shop = await Workshop.open({ limits: { subscriptionsPerSessionMax: 2 } }, { disk });
        const busy = await shop.connect('busy', home);
        await subscribe(busy, 'own', { qos: 1 });
        await published(shop.boss, 'own', 'unanswered');
        await shop.hold(busy, 0.1);
        for (const name of [...numbers(6), 'workers']) {
          await subscribe(busy, `$share/${name}/jobs/#`, { qos: 1 });
          await shop.leave(busy, `$share/${name}/jobs/#`);
          ok(await isAnswered(busy));
        }
        await shop.leave(busy, 'own');
        await assertForgotten(shop);
      });
    });

for (const obstacle of ['stalls', 'stalls and then is full', 'fills during their return'])
  test(`the unsent jobs of a worker that has left reach the other member, if the disk ${obstacle}`, async () => {
    const shop = await Workshop.open();
    const { clock, engines } = shop.world;
    const engine = engines.get('a')!;
    const leaving = await shop.worker('leaving', 'a');
    (await shop.worker('other', 'a')).stream.destroy();
    await clock.advance(1000);
    engine.isAutomatic = false;
    for (const packetId of [1, 2])
      shop.boss.send(publishOf('jobs/any', `${packetId}`, { qos: 1, packetId }));
    await clock.advance(100);
    await shop.leave(leaving);
    leaving.stream.destroy();
    await clock.advance(2000);
    engine.sync();
    if (obstacle === 'fills during their return') await clock.advance(1000);
    engine.setFull(obstacle !== 'stalls');
    await clock.advance(3000);
    engine.isAutomatic = true;
    engine.setFull(false);
    engine.sync();
    const done = await shop.work(await shop.connect('other', 'a'));
    deepEqual(new Set(done), new Set(['1', '2']));
    deepEqual(await shop.work(await shop.connect('leaving', 'a')), []);
  });

test('a worker that leaves without unsent jobs does not hurry the next sync', async t => {
  const shop = await Workshop.open();
  const leaving = await shop.worker('leaving', 'a');
  await shop.worker('other', 'a');
  const { mock } = t.mock.method(shop.world.engines.get('a')!.accepts, 'settle');
  await shop.leave(leaving);
  deepEqual([await isAnswered(leaving), mock.callCount()], [true, 0]);
});

/** A last worker whose own queue has no room for the backlog, so that its UNSUBSCRIBE waits. */
async function waitingToLeave(): Promise<Workshop> {
  const shop = await Workshop.open({ limits: { queueMessagesMax: 8 } });
  const last = await shop.worker('last', 'a');
  await shop.send(16);
  await shop.leave(last);
  await shop.world.clock.advance(10_000);
  equal(await isAnswered(last), false);
  last.stream.destroy();
  return shop;
}

for (const event of ['nothing', 'a second UNSUBSCRIBE', 'a SUBSCRIBE', 'a crash'])
  test(`an UNSUBSCRIBE that waits for room meets ${event}, and loses no job`, async () => {
    const shop = await waitingToLeave();
    shop.sync();
    if (event === 'a crash') await shop.restart();
    const back = await shop.connect('last', 'a');
    if (event === 'a second UNSUBSCRIBE') back.send(unsubscribe);
    if (event === 'a SUBSCRIBE') {
      const options = { noLocal: false, retainAsPublished: false, retainHandling: 0 } as const;
      const subscriptions = [{ filter: jobsFilter, qos: 1, ...options } as const];
      back.send({ type: PacketType.subscribe, packetId: 2, subscriptions });
    }
    deepEqual(await shop.work(back), numbers(16));
    await published(shop.boss, 'jobs/any', '16');
    const isMember = event === 'a SUBSCRIBE' || event === 'a crash';
    deepEqual(await shop.work(back), isMember ? ['16'] : []);
    if (!isMember) await assertForgotten(shop);
  });

test('a second UNSUBSCRIBE is not answered while a crash would bring the subscription back', async () => {
  const shop = await waitingToLeave();
  const back = await shop.connect('last', 'a');
  await shop.leave(back);
  equal(await isAnswered(back), false);
});

test('the backlog of the last worker outlasts a crash right after its UNSUBACK', async () => {
  const shop = await Workshop.open();
  const last = await shop.worker('last', 'a');
  await shop.send(20);
  await shop.leave(last);
  ok(await isAnswered(last));
  await shop.restart();
  await shop.world.clock.advance(20_000);
  deepEqual(await shop.work(await shop.connect('last', 'a')), numbers(20));
});

const behindTheRequest: Record<string, Packet[]> = {
  nothing: [],
  'a ping': [{ type: PacketType.pingreq }],
  'a message': [publishOf('other', 'x')],
  'the same request': [{ ...unsubscribe, packetId: 2 }],
};

for (const [name, packets] of Object.entries(behindTheRequest))
  for (const qos of [1, 2] as const)
    for (const delayMs of [0, 2000])
      test(`an heir with a full queue is heard if ${name} follows after ${delayMs} ms (QoS ${qos})`, async () => {
        const shop = await Workshop.open({ limits: { queueMessagesMax: 10 } });
        const last = await shop.worker('last', 'a', {}, qos);
        await subscribe(last, 'own', { qos });
        await shop.send(12, { qos, topic: 'own' });
        await shop.send(20, { qos }, 12);
        last.send(unsubscribe);
        if (delayMs > 0) await shop.world.clock.advance(delayMs);
        for (const packet of packets) last.send(packet);
        deepEqual(await shop.work(last), numbers(20));
      });

test('a packet that is cut in two behind the UNSUBSCRIBE of an heir hides no acknowledgement', async () => {
  const shop = await Workshop.open({ limits: { queueMessagesMax: 10 } });
  const last = await shop.worker('last', 'a');
  await subscribe(last, 'own', { qos: 1 });
  await shop.send(12, { topic: 'own' });
  await shop.send(20, {}, 12);
  await shop.leave(last);
  for (const byte of encodePacket(publishOf('other', 'x'), 5)!) {
    last.stream.write(Uint8Array.of(byte));
    await shop.world.clock.advance(10);
  }
  deepEqual(await shop.work(last), numbers(20));
});

test('a fast worker that waits for its UNSUBACK and then stops loses none of its loans', async () => {
  const shop = await Workshop.open();
  const fast = await shop.worker('fast', 'a');
  await shop.send(400);
  await shop.doBatches(fast, 2, 1);
  for (let count = 0; count < 130; count += 1)
    for (const { packetId } of await shop.hold(fast, 0.001))
      fast.send({ type: PacketType.puback, packetId, reasonCode: 0 });
  const held = await shop.hold(fast, 0.001);
  await shop.leave(fast);
  equal(await isAnswered(fast), false);
  await shop.world.clock.advance(5000);
  ok(await isAnswered(fast));
  fast.stream.destroy();
  await shop.world.clock.advance(20_000);
  const first = Number(Buffer.from(held[0].payload).toString());
  deepEqual(await shop.work(await shop.connect('fast', 'a')), numbers(400).slice(first));
});

for (const other of ['none', 'a', 'b'])
  test(`a former member in the data of version 0.9.0 is ended, with another member on: ${other}`, async () => {
    const shop = await Workshop.open();
    (await shop.worker('former', 'a')).stream.destroy();
    await shop.send(12);
    const { values } = shop.world.engines.get('a')!.subscriptions;
    const [key] = values.keys();
    if (other !== 'none')
      (await shop.worker('other', other, { receiveMaximum: 1 })).stream.destroy();
    const options = { qos: 1, noLocal: false, retainAsPublished: false, identifier: 0 } as const;
    const { subscriptions } = shop.world.engines.get('a')!;
    await subscriptions.put(key, null);
    await subscriptions.put(
      key.replace(jobsFilter, formerFilterOf(jobsFilter)),
      writeSubscription(options, false),
    );
    shop.sync();
    await shop.restart();
    await shop.world.clock.advance(20_000);
    const former = await shop.work(await shop.connect('former', 'a'));
    const rest = other === 'none' ? [] : await shop.work(await shop.connect('other', other));
    deepEqual([former, rest], other === 'none' ? [numbers(12), []] : [[], numbers(12)]);
    const stored = [...shop.world.engines.get('a')!.subscriptions.values.keys()];
    ok(!stored.some(one => one.includes('$former')), `${stored}`);
  });

for (const outage of ['crash', 'isolate'] as const)
  for (const [own, other] of ['ab', 'ba'])
    for (const seconds of [0, 2, 5, 8, 20])
      test(`a worker on home ${own} inherits nothing while home ${other} is away (${outage}, ${seconds} s)`, async () => {
        const shop = await Workshop.open();
        const leaving = await shop.worker('leaving', own);
        await shop.send(20);
        (await shop.worker('other', other, { receiveMaximum: 1 })).stream.destroy();
        await shop.world.clock.advance(1000);
        shop.world[outage](other);
        await shop.leave(leaving);
        await shop.world.clock.advance(1000 * seconds);
        await shop.world.heal();
        deepEqual(await shop.work(leaving), ['0', '1']);
        deepEqual(await shop.work(await shop.connect('other', other)), numbers(20).slice(2));
      });

test('a home forgets the members that a restarted peer no longer has', async () => {
  const shop = await Workshop.open();
  const last = await shop.worker('last', 'a');
  await shop.send(20);
  await shop.worker('other', 'b', { sessionExpiryInterval: 0, receiveMaximum: 1 });
  shop.world.crash('b');
  await shop.world.heal();
  await shop.leave(last);
  deepEqual(await shop.work(last), numbers(20));
  await assertForgotten(shop);
});

for (const disk of ['automatic', 'none'] as const)
  for (const home of ['a', 'b'])
    for (const stayMs of [0, 60_000])
      test(`a worker on home ${home} gets the jobs that a former one abandons after ${stayMs} ms (disk: ${disk})`, async () => {
        const shop = await Workshop.open({}, { disk });
        const leaving = await shop.worker('leaving', 'a', { receiveMaximum: 20 });
        await shop.send(20);
        equal((await shop.hold(leaving)).length, 20);
        const other = await shop.worker('other', home);
        await shop.leave(leaving);
        await shop.world.clock.advance(stayMs);
        leaving.stream.destroy();
        deepEqual(await shop.work(other, 33), numbers(20));
        deepEqual(await shop.work(await shop.connect('leaving', 'a')), []);
      });

for (const other of ['is offline', 'is full', 'has QoS 0', 'has left'])
  test(`a former worker keeps its jobs while the worker on another home ${other}`, async () => {
    const shop = await Workshop.open({ limits: { queueMessagesMax: 20 } });
    const leaving = await shop.worker('leaving', 'a', { receiveMaximum: 20 });
    await shop.send(20);
    equal((await shop.hold(leaving)).length, 20);
    const worker = await shop.worker('other', 'b', {}, other === 'has QoS 0' ? 0 : 1);
    await shop.leave(leaving);
    if (other === 'is offline') worker.stream.destroy();
    if (other === 'has left') await shop.leave(worker);
    if (other === 'is full')
      for (const text of numbers(50)) await published(shop.boss, 'jobs/more', text);
    leaving.stream.destroy();
    await shop.world.clock.advance(40_000);
    deepEqual(await shop.work(await shop.connect('leaving', 'a')), numbers(20));
  });
