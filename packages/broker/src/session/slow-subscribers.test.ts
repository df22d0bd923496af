/** A subscriber that is only slow loses nothing, a publisher learns of a loss, and so does the subscriber. */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { suite, test } from 'node:test';
import { PacketType, type PublishPacket, ReasonCode } from '@godwit/protocol';
import { RawClient, SeededRandom } from '@godwit/testkit';
import { type DurableWorld, durableWorld, worldOf } from '../testing/durable-world.ts';
import { HandEngine } from '../testing/hand-engine.ts';
import { arrivedAt, publishOf, subscribe, testBroker, textOf } from '../testing/test-broker.ts';

type Options = Parameters<typeof worldOf>[0];

/** A broker whose queues have memory for two messages in all, and a disk. */
function withDisk(options: Options = {}, capacityBytes = 1e9): Promise<DurableWorld> {
  const engine = new HandEngine(true);
  engine.accepts.reportUsage(capacityBytes);
  const limits = { totalQueueMessagesMax: 2, inflightMax: 1, ...options.limits };
  return worldOf({ ...options, limits }, engine);
}

const numbers = (count: number, from = 0): string[] =>
  Array.from({ length: count }, (_, i) => `${from + i}`);

/** Publishes with QoS 1, and returns the reason codes. */
async function publish(
  client: RawClient,
  texts: readonly string[],
  fields: Partial<PublishPacket> = {},
): Promise<number[]> {
  const codes: number[] = [];
  for (const text of texts) {
    client.send(publishOf('a', text, { qos: 1, ...fields }));
    codes.push((await client.expect(PacketType.puback)).reasonCode);
  }
  return codes;
}

/** Reads and acknowledges up to `count` messages. */
async function read(client: RawClient, count = Infinity): Promise<PublishPacket[]> {
  const packets: PublishPacket[] = [];
  while (packets.length < count) {
    const packet = await client.next().catch(() => null);
    if (packet?.type !== PacketType.publish) break;
    packets.push(packet);
    client.send({ type: PacketType.puback, packetId: packet.packetId, reasonCode: 0 });
  }
  return packets;
}

const texts = async (client: RawClient, count?: number): Promise<string[]> =>
  (await read(client, count)).map(textOf);

async function subscriber(world: Pick<DurableWorld, 'connected'>, filter = 'a', clientId = 'slow') {
  const client = await world.connected({ clientId });
  await subscribe(client, filter, { qos: 1 });
  return client;
}

const balanced = { sharedStrategy: 'balanced' } as const;

/** Each kind of queue in memory. `open` returns the function that reads from it. */
const queues: Record<
  string,
  [Options, (world: DurableWorld) => Promise<(count: number) => Promise<string[]>>]
> = {
  'a clean session': [{}, world => subscriber(world).then(one => count => texts(one, count))],
  "a worker's own queue": [
    {},
    world => subscriber(world, '$share/g/a').then(one => count => texts(one, count)),
  ],
  "a group's backlog": [
    balanced,
    world => subscriber(world, '$share/g/a').then(one => count => texts(one, count)),
  ],
  'broker.subscribe': [
    {},
    async ({ broker }) => {
      const messages = broker.subscribe('a')[Symbol.asyncIterator]();
      return async count => {
        const found: string[] = [];
        while (found.length < count) found.push(`${(await messages.next()).value.payload}`);
        return found;
      };
    },
  ],
};

suite('the disk comes before a loss', () => {
  for (const [name, [options, open]] of Object.entries(queues)) {
    test(`${name} continues on the disk in order, however often it catches up`, async () => {
      const world = await withDisk(options);
      const { held, slow } = world.engine.accepts;
      const [take, publisher] = [await open(world), await world.connected()];
      const random = new SeededRandom(1);
      let [sent, got, mostOnDisk] = [0, 0, 0];
      for (let round = 0; round < 40; round += 1) {
        const count = random.int(1, 12);
        deepEqual(new Set(await publish(publisher, numbers(count, sent))), new Set([0]));
        sent += count;
        mostOnDisk = Math.max(mostOnDisk, held.size);
        for (const at of held.keys()) if (random.chance(0.5)) slow.add(at);
        const wanted = random.chance(0.4) ? sent - got : random.int(0, sent - got);
        deepEqual(await take(wanted), numbers(wanted, got));
        got += wanted;
      }
      deepEqual(await take(sent - got), numbers(sent - got, got));
      await world.settle();
      ok(mostOnDisk > 5);
      deepEqual([held.size, world.broker.metrics.messagesDroppedQueueFull], [0, 0]);
      deepEqual(world.broker.inspector.miscounts(), []);
    });

    test(`${name} gets all that broker.publish has accepted, and a will, on a stalled disk`, async () => {
      const world = await withDisk({ ...options, limits: { memoryBudgetBytes: 64 * 2 ** 20 } });
      const [take, fast] = [await open(world), await world.connected()];
      await subscribe(fast, 'a', { qos: 0 });
      await subscribe(fast, 'b', { qos: 1 });
      const will = { topic: 'a', payload: Buffer.from('will'), qos: 1, retain: false } as const;
      const device = await world.connected({ will });
      world.engine.isAutomatic = false;
      const accepted = numbers(40).filter(text =>
        world.broker.publish('a', text.padEnd(500_000), { qos: 1 }),
      );
      ok(accepted.length > 10 && accepted.length < 30, `${accepted.length} were accepted`);
      ok(world.broker.publish('b', 'other', { qos: 1 }));
      device.stream.destroy();
      await world.settle();
      world.engine.isAutomatic = true;
      await world.sync();
      const got = await take(accepted.length + 1);
      deepEqual(
        got.map(text => text.trim()),
        [...accepted, 'will'],
      );
    });

    test(`${name} keeps a bound that the user has set`, async () => {
      const world = await withDisk({ ...options, limits: { queueMessagesMax: 6 } });
      await open(world);
      const codes = await publish(await world.connected(), numbers(30));
      // A worker has one message in flight, and its own queue beside its group's.
      const accepted = codes.filter(code => code === 0).length;
      ok(accepted >= 6 && accepted <= 13, `${accepted} were accepted`);
      equal(codes.at(-1), ReasonCode.quotaExceeded);
    });

    test(`${name} leaves nothing on the disk after a crash`, async () => {
      const world = await withDisk(options);
      await open(world);
      await publish(await world.connected(), numbers(20));
      ok(world.engine.accepts.held.size > 10);
      equal((await world.crash()).engine.accepts.held.size, 0);
    });

    test(`${name} may exceed the default bound in memory if there is no disk`, async () => {
      const limits = { inflightMax: 1, memoryBudgetBytes: 2 ** 30 };
      const world = testBroker({ ...options, limits, engine: undefined });
      await open(world as DurableWorld);
      const payload = new Uint8Array(8 * 2 ** 20);
      for (let i = 0; i < 20; i += 1) world.broker.publish('a', payload, { qos: 1 });
      equal(world.broker.metrics.messagesDroppedQueueFull, 0);
      for (let i = 0; i < 50; i += 1) world.broker.publish('a', payload, { qos: 1 });
      ok(world.broker.metrics.queuedBytes < 2 ** 30 / 3);
    });
  }

  test('queues share an entry, which is freed when their sessions end', async () => {
    const world = await withDisk({ limits: { totalQueueMessagesMax: 0 } });
    const frozen = [await subscriber(world, 'a', 'one'), await subscriber(world, '#', 'two')];
    await publish(await world.connected(), numbers(10));
    equal(world.engine.accepts.held.size, 9);
    frozen[0].stream.destroy();
    deepEqual(await texts(frozen[1], 4), numbers(4));
    frozen[1].stream.destroy();
    await world.settle();
    equal(world.engine.accepts.held.size, 0);
    deepEqual(world.broker.inspector.miscounts(), []);
  });

  test('each queue gets its own QoS and Subscription Identifier back', async () => {
    const world = await withDisk({ limits: { totalQueueMessagesMax: 0 } });
    const wishes = [
      [1, 7],
      [1, 8],
      [2, 7],
    ] as const;
    const clients: RawClient[] = [];
    for (const [qos, subscriptionIdentifier] of wishes) {
      const client = await world.connected({ clientId: `c${clients.length}` });
      const options = { noLocal: false, retainAsPublished: false, retainHandling: 0 } as const;
      const subscriptions = [{ filter: 'a', qos, ...options }];
      const properties = { subscriptionIdentifiers: [subscriptionIdentifier] };
      client.send({ type: PacketType.subscribe, packetId: 1, subscriptions, properties });
      await client.expect(PacketType.suback);
      clients.push(client);
    }
    world.broker.publish('a', 'first', { qos: 1 });
    world.broker.publish('a', 'second', { qos: 2 });
    for (const [i, client] of clients.entries()) {
      await read(client, 1);
      const { qos, properties } = await client.expect(PacketType.publish);
      deepEqual([qos, ...properties!.subscriptionIdentifiers!], wishes[i]);
    }
  });

  test('the jobs on the disk of a worker that leaves go to another member', async () => {
    const world = await withDisk();
    const leaver = await subscriber(world, '$share/g/a');
    await publish(await world.connected(), numbers(12));
    const other = await subscriber(world, '$share/g/a', 'other');
    leaver.stream.destroy();
    deepEqual(await texts(other), numbers(12));
    equal(world.engine.accepts.held.size, 0);
  });

  test('the jobs of a worker that leaves are passed on no faster than the disk takes them', async () => {
    const world = await withDisk();
    const leaver = await subscriber(world, '$share/g/a');
    const sent = numbers(200).map(text => text.padEnd(100_000));
    await publish(await world.connected(), sent);
    const other = await subscriber(world, '$share/g/a', 'other');
    world.engine.isAutomatic = false;
    leaver.stream.destroy();
    await world.settle();
    ok(world.broker.memory.holders.unwritten < 16e6);
    world.engine.isAutomatic = true;
    await world.sync();
    deepEqual((await texts(other)).length, sent.length);
  });

  test("a group's hidden job on the disk holds up no other", async () => {
    const hooks: Options['hooks'] = {
      authorizeReceive:
        ({ clientId }) =>
        topic =>
          clientId !== 'picky' || topic === 'a',
    };
    const world = await withDisk({ ...balanced, hooks });
    const frozen = await subscriber(world, '$share/g/+', 'frozen');
    const publisher = await world.connected();
    for (const text of numbers(12))
      await publish(publisher, [text], { topic: +text % 2 ? 'a' : 'b' });
    const picky = await subscriber(world, '$share/g/+', 'picky');
    deepEqual(await texts(picky), ['1', '3', '5', '7', '9', '11']);
    deepEqual(await texts(frozen), ['0', '2', '4', '6', '8', '10']);
  });

  test('a frozen subscriber leaves the disk to a slow one and to a stored session', async () => {
    const world = await withDisk({}, 300_000);
    await subscriber(world, 'frozen', 'frozen');
    const publisher = await world.connected();
    const codes = await publish(publisher, numbers(400), { topic: 'frozen' });
    equal(codes.at(-1), ReasonCode.quotaExceeded);
    const { entries, entryBytes } = world.engine.accepts.usage!;
    ok(entries > 200 && entryBytes + 128 * entries < 300_000 / 5);
    const slow = await subscriber(world);
    await publish(publisher, numbers(50));
    deepEqual(await texts(slow), numbers(50));
  });

  test('a full disk ends the overflow, and keeps what it has', async () => {
    const world = await withDisk();
    const [slow, publisher] = [await subscriber(world), await world.connected()];
    await publish(publisher, numbers(6));
    world.engine.setFull(true);
    deepEqual(await publish(publisher, ['refused']), [ReasonCode.quotaExceeded]);
    deepEqual(await texts(slow), numbers(6));
  });

  for (const mib of [64, 8192]) {
    test(`with ${mib} MiB, a publisher waits for a slow disk, and nothing is lost`, async () => {
      const world = await withDisk({ limits: { memoryBudgetBytes: mib * 2 ** 20 } });
      const [slow, publisher] = [await subscriber(world), await world.connected()];
      world.engine.isAutomatic = false;
      const sent = numbers(24);
      for (const [at, text] of sent.entries())
        publisher.send(publishOf('a', text.padEnd(500_000), { qos: 1, packetId: at + 1 }));
      await world.settle();
      ok(world.broker.metrics.messagesReceived < sent.length);
      world.engine.isAutomatic = true;
      await world.sync();
      deepEqual(
        (await texts(slow)).map(text => text.trim()),
        sent,
      );
    });
  }

  test('a flow or a program that awaits its messages waits for a slow disk too', async () => {
    const world = await withDisk({ limits: { memoryBudgetBytes: 64 * 2 ** 20 } });
    const slow = await subscriber(world);
    world.engine.isAutomatic = false;
    const sent = numbers(40);
    const publishing = (async () => {
      for (const text of sent) {
        const payload = Buffer.from(text.padEnd(500_000));
        await world.broker.publishDurably([{ topic: 'a', payload, qos: 1, retain: false }]);
      }
    })();
    await world.settle();
    world.engine.isAutomatic = true;
    await world.sync();
    await publishing;
    deepEqual(
      (await texts(slow)).map(text => text.trim()),
      sent,
    );
  });

  test("messages on the disk count for their tenant's limit", async () => {
    const world = await withDisk();
    world.broker.setClientLimits([{ kind: 'mountPoint', value: 't/', totalQueueBytesMax: 1000 }]);
    const entrance = world.broker.entrance({ mountPoint: 't/' });
    world.network.listen('tenant', entrance);
    const slow = new RawClient(world.network.connect('tenant'), { clock: world.clock });
    await slow.connect({ clientId: 'slow' });
    await subscribe(slow, 'a', { qos: 1 });
    const padded = numbers(20).map(text => text.padEnd(90));
    const codes = await publish(await world.connected(), padded, { topic: 't/a' });
    deepEqual([codes.indexOf(ReasonCode.quotaExceeded), world.engine.accepts.held.size], [11, 8]);
    deepEqual(world.broker.inspector.miscounts(), []);
    slow.stream.destroy();
    await world.settle();
    deepEqual(world.broker.inspector.miscounts(), []);
  });

  test('the list of queued messages includes those on the disk', async () => {
    const world = await withDisk();
    await subscriber(world);
    await publish(await world.connected(), numbers(9));
    equal((await world.broker.inspector.queued('slow', 5))?.length, 5);
  });

  test('QoS 0 for broker.subscribe never goes to the disk', async () => {
    const world = await withDisk();
    const subscription = world.broker.subscribe('a');
    for (const text of numbers(5)) world.broker.publish('a', text);
    deepEqual([subscription.dropped, world.engine.accepts.held.size], [3, 0]);
  });
});

const small = { limits: { queueMessagesMax: 2, inflightMax: 1 } };

suite('a message that fits nowhere', () => {
  const { quotaExceeded } = ReasonCode;
  const cases: [name: string, code: number, prepare: (world: DurableWorld) => unknown][] = [
    ['is refused for a full clean session', quotaExceeded, world => subscriber(world)],
    ['is refused for a full stored session', quotaExceeded, world => world.lasting({}, 'a')],
    ['is refused for a full group', quotaExceeded, world => subscriber(world, '$share/g/a')],
    ['is refused for a full program', quotaExceeded, world => world.broker.subscribe('a')],
    [
      'is refused for a full flow',
      quotaExceeded,
      world => world.broker.readers.set('flow', { filters: ['a'], bytesMax: 50 }),
    ],
    [
      'is accepted if a subscriber with QoS 0 takes it',
      0,
      async world => {
        await subscriber(world);
        await subscribe(await world.connected({ clientId: 'live' }), 'a', { qos: 0 });
      },
    ],
    [
      'is accepted if another queue takes it',
      0,
      async world => {
        await subscriber(world);
        return world.broker.subscribe('a', { queueMessagesMax: 100 });
      },
    ],
  ];
  for (const [name, code, prepare] of cases) {
    test(name, async () => {
      const world = await durableWorld(small, true);
      const kept = await prepare(world);
      equal((await publish(await world.connected(), numbers(10))).at(-1), code);
      ok(kept !== null);
    });
  }

  test('is acknowledged in MQTT 3, and if it is retained', async () => {
    const world = await durableWorld(small, true);
    await subscriber(world);
    const old = world.client(4);
    await old.connect({ clientId: 'old' });
    deepEqual(new Set(await publish(old, numbers(10))), new Set([0]));
    deepEqual(await publish(await world.connected(), ['value'], { retain: true }), [0]);
  });

  for (const qos of [1, 2] as const) {
    test(`is refused within a burst of QoS ${qos}, and its retry arrives once`, async () => {
      const world = await durableWorld(small, true);
      const [slow, publisher] = [await subscriber(world), await world.connected()];
      const send = async (all: string[]): Promise<unknown[]> => {
        for (const text of all) publisher.send(publishOf('a', text, { qos, packetId: +text + 1 }));
        return (await arrivedAt(publisher)).map(one => 'reasonCode' in one && one.reasonCode);
      };
      deepEqual(await send(numbers(5)), [0, 0, 0, quotaExceeded, quotaExceeded]);
      deepEqual(await texts(slow), numbers(3));
      deepEqual(await send(['3', '4']), [0, 0]);
      const retried = await read(slow);
      deepEqual(retried.map(textOf), ['3', '4']);
      equal(retried[0].properties?.userProperties, undefined);
    });
  }
});

/** Each message as its topic, its text and its last property `skipped`. */
async function told(client: RawClient): Promise<string[]> {
  return (await read(client)).map(packet => {
    const skipped = packet.properties?.userProperties?.findLast(([name]) => name === 'skipped');
    return [packet.topic, textOf(packet), ...(skipped ?? [])].join(' ');
  });
}

suite('a subscriber learns of its gap', () => {
  /** Fills a queue of two, and then misses five messages. */
  async function overfill({ broker, clock }: DurableWorld): Promise<void> {
    broker.publish('old', 'unchanged', { qos: 1, retain: true });
    await clock.advance(5000);
    broker.publish('a', 'queued', { qos: 1 });
    for (const [i, topic] of ['lamp', 'lamp', 'lamp', 'a', 'a'].entries()) {
      await clock.settle();
      broker.publish(topic, `${i % 3}`, { qos: 1, retain: topic === 'lamp' });
    }
    await clock.advance(5000);
  }
  const queued = ['old unchanged', 'a queued'];

  async function awayWorld(options: Options = small): Promise<DurableWorld> {
    const world = await durableWorld(options, true);
    (await world.lasting({}, '+')).stream.destroy();
    await world.settle();
    await overfill(world);
    return world;
  }

  test('once it has caught up, and only once', async () => {
    const world = await awayWorld();
    const client = await world.lasting();
    deepEqual(await told(client), [...queued, 'lamp 2 skipped 5']);
    await publish(await world.connected(), ['next']);
    deepEqual(await told(client), ['a next']);
    await world.sync();
    deepEqual(await told(await (await world.crash()).lasting()), []);
  });

  test('again if its connection ends before it has acknowledged that message', async () => {
    const world = await awayWorld();
    const client = await world.lasting();
    await read(client, 2);
    await client.expect(PacketType.publish);
    client.stream.destroy();
    await world.sync();
    deepEqual(await told(await world.lasting()), ['lamp 2 skipped 5']);
  });

  test('with a clean session, by the next message', async () => {
    const world = await durableWorld(small, true);
    const slow = await subscriber(world);
    for (const text of numbers(7)) world.broker.publish('a', text, { qos: 1 });
    deepEqual(await told(slow), ['a 0', 'a 1', 'a 2']);
    await publish(await world.connected(), ['x', 'y']);
    deepEqual(await told(slow), ['a x skipped 4', 'a y']);
  });

  test('after a crash, with at least half of the count', async () => {
    const next = await (await awayWorld()).crash();
    const [, , value] = await told(await next.lasting());
    ok(/^lamp 2 skipped [345]$/.test(value), value);
  });

  test('after a stop, with the whole count', async () => {
    const world = await awayWorld();
    world.broker.publish('a', 'sixth', { qos: 1 });
    await Promise.all([world.broker.close(), world.clock.advance(10_000)]);
    const next = await world.crash();
    deepEqual(await told(await next.lasting()), [...queued, 'lamp 2 skipped 6']);
  });

  test('under drop-oldest', async () => {
    const world = await awayWorld({ ...small, queueFullPolicy: 'drop-oldest' });
    const [first, second, ...values] = await told(await world.lasting());
    deepEqual([first, second], ['a 0', 'a 1']);
    deepEqual(values.map(one => one.split(' skipped')[0]).sort(), ['lamp 2', 'old unchanged']);
    ok(values[0].endsWith('skipped 5'));
  });

  test('without the values that it has published itself under No Local', async () => {
    const world = await durableWorld(small, true);
    const bridge = await world.connected({ clientId: 'bridge' });
    await subscribe(bridge, '+', { qos: 1, noLocal: true });
    await publish(bridge, ['mine'], { topic: 'own', retain: true });
    for (const text of numbers(4)) world.broker.publish('a', text, { qos: 1, retain: true });
    deepEqual(await told(bridge), ['a 0', 'a 1', 'a 2', 'a 3 skipped 1']);
  });

  test('which no publisher can forge', async () => {
    const world = await durableWorld({}, true);
    const properties = { userProperties: [['skipped', '9']] as [string, string][] };
    const client = await subscriber(world);
    const will = { ...publishOf('a', 'will', { qos: 1 }), properties };
    const forger = await world.connected({ will });
    await publish(forger, ['packet'], { properties });
    forger.stream.destroy();
    await world.settle();
    world.broker.publish('a', 'program', { qos: 1, properties });
    await world.broker.publishDurably([{ ...publishOf('a', 'flow', { qos: 1 }), properties }]);
    const ways = ['packet', 'will', 'program', 'flow'];
    deepEqual(
      await told(client),
      ways.map(way => `a ${way} skipped 0`),
    );
  });
});

suite('room gives way', () => {
  const limits = { memoryBudgetBytes: 64 * 2 ** 20 };

  test('from the sessions that have been away longest to a queue below the average', async () => {
    const engine = new HandEngine(true);
    // The sessions share their entries, which the broker learns from the usage.
    engine.accepts.usage = { entries: 0, entryBytes: 0, capacityBytes: 1e9 };
    const world = await worldOf({ limits }, engine);
    const { broker, clock } = world;
    const leave = async (clientId: string, filter: string): Promise<void> => {
      (await world.lasting({ clientId }, filter)).stream.destroy();
      await clock.advance(10);
    };
    const lengthOf = (clientId: string): number =>
      broker.inspector.session(clientId)!.queuedMessages;
    for (const name of numbers(1000)) await leave(name, 'all');
    await leave('service', 'a');
    while (broker.metrics.memoryRefusedStoredQueues < 5000) {
      broker.publish('all', 'x', { qos: 1 });
      await world.settle();
    }
    const [oldest, newest] = [lengthOf('0'), lengthOf('999')];
    await publish(await world.connected(), numbers(100));
    deepEqual([lengthOf('service'), lengthOf('999')], [100, newest]);
    ok(lengthOf('0') < oldest);
  });

  test('from the oldest presence records to retained messages', async () => {
    const world = await durableWorld({ limits: { retainedMessagesMax: 100 }, presence: {} }, true);
    for (const name of numbers(300)) {
      (await world.connected({ clientId: `script${name}` })).stream.destroy();
      await world.clock.advance(10);
    }
    const publisher = await world.connected();
    for (const topic of numbers(50)) {
      deepEqual(await publish(publisher, ['x'], { topic, retain: true }), [0x10]);
      await world.clock.advance(200);
    }
    const watcher = await subscriber(world, '$presence/+');
    const topics = (await read(watcher)).map(({ topic }) => topic);
    deepEqual(
      [topics.includes('$presence/script299'), topics.includes('$presence/script0')],
      [true, false],
    );
  });

  test('but a live subscriber gets an MQTT 3 message that is not retained', async () => {
    const world = await durableWorld({ limits: { retainedMessagesMax: 0 } }, true);
    const [live, old] = [await subscriber(world), world.client(4)];
    await old.connect({ clientId: 'old' });
    await publish(old, ['value'], { retain: true });
    deepEqual([await texts(live), world.broker.metrics.retainedMessages], [['value'], 0]);
  });
});
