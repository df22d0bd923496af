/** Messages that were queued before a right went wait for its return, whoever holds them. */
import { deepEqual, equal } from 'node:assert/strict';
import { describe, test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import type { Hooks } from '../hooks/hooks.ts';
import type { BrokerOptions } from '../options/broker-options.ts';
import { numbers, published } from '../testing/mesh-clients.ts';
import { subscribe, testBroker } from '../testing/test-broker.ts';
import { jobsFilter, sorted, Workshop } from '../testing/workshop.ts';

const dayMs = 86_400_000;

/** Rules for the topics `jobs/#`. As in the server, a receive filter follows them at once. */
async function open(options: BrokerOptions = {}, disk: 'automatic' | 'none' = 'automatic') {
  const rules = { maySubscribe: true, mayReceive: true, waits: true, only: '', other: true };
  const isSpared = (clientId: string): boolean => !clientId.startsWith(rules.only);
  const hooks: Hooks = {
    authorizeSubscribe: ({ clientId }, { filter }) =>
      filter.includes('jobs') ? rules.maySubscribe || isSpared(clientId) : rules.other,
    authorizeReceive:
      ({ clientId }) =>
      topic =>
        !topic.startsWith('jobs') || rules.mayReceive || isSpared(clientId),
    waitsForRight: () => rules.waits,
  };
  const shop = await Workshop.open({ hooks, ...options }, { disk });
  const brokers = () => [...shop.world.brokers.values()];
  const set = async (changes: Partial<typeof rules>, homes = ['a', 'b']): Promise<void> => {
    Object.assign(rules, changes);
    for (const home of homes) await shop.world.brokers.get(home)!.reauthorize();
  };
  const waits = () => brokers().flatMap(({ inspector }) => [...inspector.rightWaits()]);
  const dropped = () =>
    brokers().reduce(
      (sum, { metrics }) =>
        sum + metrics.messagesDroppedUnauthorized + metrics.messagesDroppedNoMember,
      0,
    );
  return { shop, rules, set, waits, dropped, brokers };
}

const right = { maySubscribe: true, mayReceive: true };
const slips = {
  'a suspension': { maySubscribe: false },
  'a receive filter': { mayReceive: false },
  'a wrong rule': { maySubscribe: false, mayReceive: false },
};

for (const [holder, filter, sharedStrategy, homes] of [
  ['a session', 'jobs/#', 'balanced', 'a'],
  ['a session on another home', 'jobs/#', 'balanced', 'b'],
  ['a round-robin group', jobsFilter, 'round-robin', 'ab'],
  ['a balanced group', jobsFilter, 'balanced', 'aa'],
  ['a balanced group on two homes', jobsFilter, 'balanced', 'ab'],
] as const)
  for (const [slip, wrong] of Object.entries(slips))
    for (const [disk, event, qos] of [
      ['none', 'nothing', 1],
      ['none', 'a reconnect', 2],
      ['automatic', 'nothing', 2],
      ['automatic', 'a reconnect', 1],
      ['automatic', 'a crash', 1],
    ] as const)
      test(`${holder} with QoS ${qos} meets ${slip} and ${event} (disk: ${disk})`, async () => {
        const { shop, rules, set, waits, dropped } = await open({ sharedStrategy }, disk);
        const connect = async (): Promise<RawClient[]> => {
          const all: RawClient[] = [];
          for (const [at, home] of [...homes].entries())
            all.push(await shop.connect(`w${at}`, home));
          return all;
        };
        let clients = await connect();
        for (const one of clients) await subscribe(one, filter, { qos });
        await shop.world.clock.advance(100);
        await shop.send(20, { qos });
        await shop.world.clock.advance(1100);
        deepEqual(waits(), []);
        const done: string[] = [];
        const work = async (seconds: number): Promise<void> => {
          for (const one of clients) done.push(...(await shop.work(one, seconds)));
        };
        // The homes learn of the rules one after the other, while the clients go on.
        Object.assign(rules, wrong);
        if (event === 'nothing' && !rules.mayReceive) await work(0.1);
        await set(wrong, ['b']);
        await set(wrong, ['a']);
        if (event === 'a crash') {
          shop.sync();
          await shop.restart();
        }
        if (event !== 'nothing') clients = await connect();
        await work(1);
        await shop.world.clock.advance(36_000);
        await work(0.1);
        equal(done.length, event === 'nothing' ? 2 * homes.length : 0);
        // No session waits for a receive filter. Only a backlog keeps the jobs that have not begun with QoS 2.
        const isHidden = slip === 'a receive filter';
        const begun = qos === 2 && event !== 'nothing' ? 2 * homes.length : 0;
        const lost = !isHidden ? 0 : holder.includes('balanced') ? begun : 20 - done.length;
        equal(waits().length > 0, !isHidden || holder.includes('balanced'));
        await set(right);
        await work(3);
        await work(1);
        deepEqual([new Set(done).size, done.length], [20 - lost, 20 - lost]);
        deepEqual([dropped(), waits()], [lost, []]);
      });

for (const disk of ['none', 'automatic'] as const)
  describe(`a session with the disk "${disk}"`, () => {
    /** A consumer that has done two of its ten jobs, and has lost the right to the others. */
    async function stopped(before: (shop: Workshop) => Promise<unknown> = async () => {}) {
      const all = await open({}, disk);
      const { shop, set } = all;
      const client = await shop.connect('consumer', 'a');
      for (const filter of ['jobs/#', 'free']) await subscribe(client, filter, { qos: 1 });
      await shop.send(10);
      await before(shop);
      await set({ maySubscribe: false });
      deepEqual(await shop.work(client, 0.1), ['0', '1']);
      return { ...all, client };
    }

    for (const when of ['before', 'after'])
      test(`holds up an allowed message from ${when} the suspension for half a minute`, async () => {
        const send = (shop: Workshop) => published(shop.boss, 'free', '100');
        const { shop, client, waits, dropped } = await stopped(
          when === 'before' ? send : undefined,
        );
        if (when === 'after') await send(shop);
        deepEqual(await shop.hold(client, 29), []);
        const clientId = shop.world.keyOn('a', 'consumer');
        deepEqual([waits(), dropped()], [[{ clientId, mountPoint: undefined, messages: 9 }], 0]);
        deepEqual([await shop.work(client, 4), waits(), dropped()], [['100'], [], 8]);
      });

    test('holds up no allowed message once the right has been missing for half a minute', async () => {
      const { shop, client, dropped } = await stopped();
      await shop.world.clock.advance(100_000);
      equal(dropped(), 0);
      await published(shop.boss, 'free', '100');
      deepEqual([await shop.work(client, 3), dropped()], [['100'], 8]);
    });

    test('counts the time for which a meter sleeps, and holds up only its first command', async () => {
      const { shop, client } = await stopped();
      client.stream.destroy();
      const wake = async (command: string): Promise<string[]> => {
        await shop.world.clock.advance(20_000);
        await shop.send(3);
        await published(shop.boss, 'free', command);
        const meter = await shop.connect('consumer', 'a');
        const got = await shop.work(meter, 0.2);
        meter.stream.destroy();
        return got;
      };
      deepEqual(await wake('100'), []);
      deepEqual(await wake('101'), ['100', '101']);
      deepEqual(await wake('102'), ['102']);
    });

    for (const firstSeconds of [0.1, 40])
      test(`loses nothing to a second slip after a first one of ${firstSeconds} s`, async () => {
        const { shop, client, set, dropped } = await stopped();
        const sleep = (meter: RawClient): Promise<void> => {
          meter.stream.destroy();
          return shop.world.clock.advance(100);
        };
        let meter = client;
        for (const command of ['100', '101']) {
          await published(shop.boss, 'free', '200');
          await shop.work(meter, firstSeconds);
          await sleep(meter);
          // A wake under the same rules prolongs nothing.
          meter = await shop.connect('consumer', 'a');
          await shop.work(meter, 0.1);
          await sleep(meter);
          await set(right);
          const before = dropped();
          await shop.send(20, {}, 10);
          await published(shop.boss, 'free', command);
          await shop.world.clock.advance(600_000);
          await set({ maySubscribe: false });
          meter = await shop.connect('consumer', 'a');
          const got = await shop.work(meter, 25);
          await set(right);
          got.push(...(await shop.work(meter, 1)));
          const owed = [...numbers(20).slice(10), command];
          deepEqual([owed.filter(text => !got.includes(text)), dropped()], [[], before]);
          await shop.send(10);
          await set({ maySubscribe: false });
        }
      });

    test('lets commands reach a meter although the rules change before each wake', async () => {
      const { shop, client, set } = await stopped();
      client.stream.destroy();
      const wakes: string[][] = [];
      for (const command of ['100', '101', '102', '103']) {
        await shop.world.clock.advance(60_000);
        await shop.send(3);
        await published(shop.boss, 'free', command);
        await set({});
        const meter = await shop.connect('consumer', 'a');
        wakes.push(await shop.work(meter, 0.2));
        meter.stream.destroy();
      }
      deepEqual(wakes, [[], ['100', '101'], [], ['102', '103']]);
    });

    test('never waits for a message that only a receive filter hides', async () => {
      const { shop, set, dropped, waits } = await open({}, disk);
      const first = await shop.connect('consumer', 'a');
      await subscribe(first, '#', { qos: 1 });
      first.stream.destroy();
      for (const name of ['x', 'y', 'x']) await shop.send(3, { topic: `jobs/${name}` });
      await published(shop.boss, 'free', '100');
      await set({ mayReceive: false });
      const got = await shop.work(await shop.connect('consumer', 'a'), 0.1);
      deepEqual([got, dropped(), waits()], [['100'], 9, []]);
    });

    for (const [when, offlineMs] of [
      ['while it is connected', 0],
      ['while it is offline', 60_000],
    ] as const)
      test(`drops nothing if the messages that it held up lose their right too, ${when}`, async () => {
        const { shop, client, set, dropped } = await stopped();
        await published(shop.boss, 'free', '100');
        await shop.work(client, 5);
        if (offlineMs > 0) client.stream.destroy();
        await shop.world.clock.advance(offlineMs);
        await set({ other: false });
        const next = offlineMs > 0 ? await shop.connect('consumer', 'a') : client;
        deepEqual([await shop.hold(next, 100), dropped()], [[], 0]);
        await set({ ...right, other: true });
        equal((await shop.work(next, 1)).length, 9);
      });

    test('holds up a message no longer if its client connects only for moments', async () => {
      const { shop, client } = await stopped();
      await published(shop.boss, 'free', '100');
      const got = await shop.work(client, 3);
      client.stream.destroy();
      await shop.world.clock.advance(60_000);
      got.push(...(await shop.work(await shop.connect('consumer', 'a'), 3)));
      deepEqual(got, ['100']);
    });

    test('drops nothing while its client is offline', async () => {
      const { shop, client, set } = await stopped();
      await published(shop.boss, 'free', '100');
      await shop.work(client, 3);
      client.stream.destroy();
      await shop.world.clock.advance(60_000);
      await set(right);
      equal((await shop.work(await shop.connect('consumer', 'a'), 1)).length, 9);
    });

    test("holds up a group's backlog for half a minute", async () => {
      const { shop, client } = await stopped();
      await subscribe(client, '$share/other/mail', { qos: 1 });
      for (const text of numbers(5)) await published(shop.boss, 'mail', text);
      deepEqual(await shop.work(client, 35), numbers(5));
    });

    test('goes on at once when the right returns', async () => {
      const { shop, client, set, waits } = await stopped();
      await set(right);
      equal((await shop.hold(client, 0.01)).length, 2);
      await shop.world.clock.advance(3000);
      deepEqual(waits(), []);
    });

    test('does not wait for a message that has expired', async () => {
      const { shop, set, waits } = await open({}, disk);
      const client = await shop.connect('consumer', 'a');
      for (const filter of ['jobs/#', 'free']) await subscribe(client, filter, { qos: 1 });
      await shop.send(5, { properties: { messageExpiryInterval: 5 } });
      for (const text of ['100', '101', '102']) await published(shop.boss, 'free', text);
      await set({ maySubscribe: false });
      deepEqual(await shop.work(client, 1), ['0', '1']);
      deepEqual([await shop.work(client, 9), waits()], [['100', '101', '102'], []]);
    });

    test('gives a further suspension a wait of its own', async () => {
      const { shop, client, set } = await stopped();
      for (const text of numbers(6)) await published(shop.boss, 'free', text);
      await shop.world.clock.advance(35_000);
      await set({ other: false });
      deepEqual(await shop.work(client, 1), ['0', '1']);
      await set({ other: true });
      deepEqual(await shop.work(client, 1), numbers(6).slice(2));
    });

    for (const end of ['an UNSUBSCRIBE', 'a revocation'])
      test(`does not wait after ${end}`, async () => {
        const { shop, client, set, dropped } = await stopped();
        await published(shop.boss, 'free', '100');
        if (end === 'a revocation') await set({ waits: false });
        else await shop.leave(client, 'jobs/#');
        const next = end === 'a revocation' ? await shop.connect('consumer', 'a') : client;
        deepEqual([await shop.work(next, 3), dropped()], [['100'], 8]);
      });

    test('drops at once what a receive filter refuses, unless the client waits for rights', async () => {
      const { shop, set, dropped } = await open({}, disk);
      const client = await shop.connect('consumer', 'a');
      await subscribe(client, 'jobs/#', { qos: 1 });
      await shop.send(10);
      await set({ mayReceive: false, waits: false });
      deepEqual([await shop.work(client, 0.1), dropped()], [['0', '1'], 8]);
    });
  });

for (const [holder, filter, wrong] of [
  ['a session', 'jobs/#', slips['a suspension']],
  ['a suspended group', jobsFilter, slips['a suspension']],
  ['a group with a receive filter', jobsFilter, slips['a receive filter']],
] as const)
  test(`${holder} waits for a day`, async t => {
    const rules = { maySubscribe: true, mayReceive: true };
    const world = testBroker({
      sharedStrategy: 'balanced',
      hooks: {
        authorizeSubscribe: () => rules.maySubscribe,
        authorizeReceive: () => () => rules.mayReceive,
        waitsForRight: () => true,
      },
    });
    const { broker, clock } = world;
    const client = await world.connected({ keepAlive: 0, properties: { receiveMaximum: 1 } });
    await subscribe(client, filter, { qos: 1 });
    for (const text of numbers(5)) broker.publish('jobs/any', text, { qos: 1 });
    const { packetId } = await client.expect(PacketType.publish);
    Object.assign(rules, wrong);
    await broker.reauthorize();
    client.send({ type: PacketType.puback, packetId, reasonCode: 0 });
    const state = async () => [
      (await broker.inspector.totals()).queuedMessages,
      [...broker.inspector.rightWaits()].length,
    ];
    await clock.advance(3000);
    const realMs = clock.monotonicMs.bind(clock);
    t.mock.method(clock, 'monotonicMs', () => realMs() + dayMs - 10_000);
    await clock.advance(3000);
    deepEqual(await state(), [4, 1]);
    await clock.advance(320_000);
    deepEqual(await state(), [0, 0]);
  });

for (const sharedStrategy of ['round-robin', 'balanced'] as const)
  for (const home of ['a', 'b'])
    test(`${sharedStrategy}: a member on home ${home} takes over from the only suspended one`, async () => {
      const { shop, set } = await open({ sharedStrategy });
      const bad = await shop.worker('bad', 'a');
      await shop.send(10);
      const good = await shop.worker('good', home);
      await set({ maySubscribe: false, only: 'bad' });
      deepEqual(await shop.work(bad, 1), ['0', '1']);
      deepEqual(await shop.work(good), numbers(10).slice(2));
    });

test('the jobs of a suspended worker that has died go to the others', async () => {
  const { shop, set } = await open();
  const bad = await shop.worker('bad', 'a');
  await shop.send(10);
  const good = await shop.worker('good', 'b');
  await set({ maySubscribe: false, only: 'bad' });
  bad.stream.destroy();
  deepEqual(await shop.work(good, 33), numbers(10));
});

for (const home of ['a', 'b'])
  test(`a backlog outlives a worker in memory while a member on home ${home} is suspended`, async () => {
    const { shop, set, brokers } = await open();
    const passing = await shop.worker('passing', 'a', { sessionExpiryInterval: 0 });
    const stored = await shop.worker('stored', home);
    await shop.world.clock.advance(100);
    await shop.send(10);
    await shop.world.clock.advance(100);
    await set(slips['a wrong rule']);
    passing.stream.destroy();
    const done = await shop.work(stored, 10);
    shop.sync();
    await shop.restart();
    await shop.world.clock.advance(70_000);
    await set(right);
    done.push(...(await shop.work(await shop.connect('stored', home))));
    deepEqual(sorted(done), numbers(10));
    for (const { inspector } of brokers()) deepEqual(inspector.miscounts(), []);
  });

for (const slip of ['a receive filter', 'a wrong rule'] as const)
  test(`jobs that are on their way to another home outlast ${slip}`, async () => {
    const { shop, rules, set, dropped } = await open();
    const far = await shop.worker('far', 'b', { receiveMaximum: 100 });
    await shop.world.clock.advance(100);
    const near = await shop.worker('near', 'a');
    far.stream.destroy();
    await shop.world.clock.advance(100);
    await shop.send(20);
    const back = await shop.connect('far', 'b', { receiveMaximum: 100 });
    // Home a hears of the worker's room, but not of the new rules, before it sends.
    Object.assign(rules, slips[slip], { only: 'far' });
    await shop.world.clock.advance(200);
    await set({ only: '' });
    deepEqual(await shop.work(back, 3), []);
    await set(right);
    const done = [...(await shop.work(back)), ...(await shop.work(near))];
    deepEqual([sorted(done), dropped()], [numbers(20), 0]);
  });

test('the backlog ends with the last suspended member, on every home', async () => {
  const { shop, set, dropped } = await open();
  for (const home of ['a', 'b']) await shop.worker('worker', home);
  await shop.world.clock.advance(100);
  await shop.send(10);
  await shop.world.clock.advance(100);
  await set(slips['a wrong rule']);
  for (const home of ['a', 'b']) {
    equal(dropped(), 0);
    shop.world.brokers.get(home)!.endSession(shop.world.keyOn(home, 'worker'));
    await shop.world.clock.advance(10_000);
  }
  equal(dropped(), 10);
});

test('a suspended worker that unsubscribes has no claim to the backlog', async () => {
  const { shop, set } = await open();
  (await shop.worker('other', 'a')).stream.destroy();
  const worker = await shop.worker('wrong', 'a');
  await set({ maySubscribe: false, only: 'wrong' });
  await shop.send(5);
  await shop.leave(worker);
  shop.world.brokers.get('a')!.endSession(shop.world.keyOn('a', 'other'));
  deepEqual(await shop.work(worker), []);
});

async function unsubscribe(client: RawClient, filter: string, shop: Workshop): Promise<void> {
  client.send({ type: PacketType.unsubscribe, packetId: 9, filters: [filter] });
  await shop.hold(client, 1);
}

for (const filter of ['jobs/#', jobsFilter])
  test(`a suspension of ${filter} that has ended costs no message after an UNSUBSCRIBE`, async () => {
    const { shop, set, dropped } = await open({ sharedStrategy: 'balanced' });
    const client = await shop.connect('w', 'a');
    for (const one of [filter, 'free']) await subscribe(client, one, { qos: 2 });
    await shop.send(2, { qos: 2 });
    equal((await shop.hold(client, 1)).length, 2);
    await set({ maySubscribe: false });
    await set(right);
    await unsubscribe(client, filter, shop);
    await set({ other: false });
    await set({ other: true });
    deepEqual([await shop.work(await shop.connect('w', 'a'), 1), dropped()], [numbers(2), 0]);
  });
