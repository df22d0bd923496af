/** The lists of a topic's receivers, of the clients that are away, and of the busiest clients. */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { durableWorld } from '../testing/durable-world.ts';
import { published } from '../testing/mesh-clients.ts';
import { meshWorld } from '../testing/mesh-world.ts';
import { subscribe, testBroker } from '../testing/test-broker.ts';

test('each matching subscription is a receiver, with its kind and state', async () => {
  const world = await durableWorld(
    {
      readers: { f: { filters: ['a'] } },
      streams: [{ name: 's', filter: 'a' }],
      queues: [{ name: 'q', filter: 'a' }],
      hooks: {
        authorizeReceive:
          ({ clientId }) =>
          () =>
            clientId !== 'guest',
      },
    },
    true,
  );
  const panel = await world.connected({ clientId: 'panel' });
  for (const filter of ['a', '#', '$share/g/a', 'b']) await subscribe(panel, filter);
  await world.lasting({ clientId: 'guest' }, 'a');
  (await world.lasting({}, 'a')).stream.destroy();
  await world.settle();
  const receivers = Array.from(
    world.broker.inspector.receivers('a'),
    one => `${one?.name} ${one?.filter} ${one?.state ?? one?.kind}`,
  );
  deepEqual(receivers.sort(), [
    'f a flow',
    'guest a denied',
    'lasting a offline',
    'panel # online',
    'panel $share/g/a online',
    'panel a online',
    'q a queue',
    's a stream',
  ]);
});

test('a client that is away is listed once, from its session or its presence record', async () => {
  const first = await durableWorld({ presence: {} }, true);
  for (const client of [await first.lasting(), await first.connected({ clientId: 'Brief' })]) {
    client.stream.destroy();
    await first.clock.advance(1000);
  }
  deepEqual(
    first.broker.inspector.departures().map(({ clientId }) => clientId),
    ['Brief', 'lasting'],
  );
  for (const restarts of [false, true]) {
    const { broker, connected } = restarts ? await first.crash() : first;
    await connected({ clientId: 'online' });
    for (const [query, ids, count] of [
      [{}, ['lasting', 'Brief'], 2],
      [{ descending: true, limit: 1 }, ['Brief'], 2],
      [{ find: 'bRI' }, ['Brief'], 1],
      [{ clientId: 'Brief' }, ['Brief'], 1],
      [{ clientId: 'lasting' }, ['lasting'], 1],
      [{ clientId: 'rief' }, [], 0],
      [{ isWanted: (one: { hasSession: boolean }) => one.hasSession }, ['lasting'], 1],
    ] as const) {
      const { items, total } = await broker.inspector.offline({ limit: 9, ...query });
      deepEqual([items.map(({ clientId }) => clientId), total], [ids, count]);
    }
  }
});

test('without presence and storage, the clients that have left are listed until they return', async () => {
  const { broker, clock, connected } = testBroker();
  for (const clientId of ['gone', 'back', '', 'admin/ada/1']) {
    (await connected({ clientId, username: 'ada' })).stream.destroy();
    await clock.advance(1000);
  }
  (await connected({ clientId: 'wordy', username: 'x'.repeat(257) })).stream.destroy();
  await connected({ clientId: 'back' });
  await clock.advance(1000);
  const { items } = await broker.inspector.offline({ limit: 9 });
  deepEqual(
    items.map(one => [one.clientId, one.username, one.reason, one.hasSession]),
    [
      ['gone', 'ada', 'connection_lost', false],
      ['wordy', null, 'connection_lost', false],
    ],
  );
});

test('a client whose session an operator has ended is not listed as offline', async () => {
  const { broker, clock, connected } = testBroker();
  const properties = { sessionExpiryInterval: 100 };
  (await connected({ clientId: 'away', properties })).stream.destroy();
  await connected({ clientId: 'here', properties });
  await clock.advance(1000);
  for (const clientId of ['away', 'here']) broker.endSession(clientId);
  await clock.advance(1000);
  deepEqual((await broker.inspector.offline({ limit: 9 })).items, []);
});

test('a throttled client is called so, and has the rate at which its bytes are handled', async () => {
  const { broker, clock, connected } = testBroker({ limits: { publishMessagesPerSecond: 10 } });
  const [loud] = [await connected({ clientId: 'loud' }), await connected({ clientId: 'calm' })];
  // Each packet has 100 bytes, and all arrive in one chunk.
  const packet = Buffer.concat([Buffer.from([0x30, 98, 0, 1, 0x61, 0]), Buffer.alloc(94)]);
  loud.stream.write(Buffer.concat(Array(100).fill(packet)));
  await clock.advance(1000);
  const measuring = broker.traffic({ sort: 'bytesIn', limit: 9 });
  await clock.advance(1000);
  deepEqual(
    (await measuring).map(one => [one.perSecond.bytesIn, one.isThrottled]),
    [
      [1000, true],
      [0, undefined],
    ],
  );
  const isThrottled = () => broker.inspector.session('loud')!.connection!.isThrottled;
  deepEqual(isThrottled(), true);
  await clock.advance(20_000);
  deepEqual(isThrottled(), undefined);
});

test('a long branch begins with its first names, although topics go meanwhile', async () => {
  const { broker, clock } = testBroker();
  const names = [
    'Attic',
    'bath',
    'Cellar',
    ...Array.from({ length: 2100 }, (_, at) => `room${at}`),
  ];
  for (const name of ['$x', ...names]) broker.publish(`a/${name}`, 'x', { retain: true });
  const reading = broker.inspector.retainedNames('a', 14);
  // The walk has paused at `room100`.
  for (const name of names.slice(50)) broker.publish(`a/${name}`, '', { retain: true });
  broker.publish('a/Attic', '', { retain: true });
  names.shift();
  await clock.advance(0);
  deepEqual(await reading, names.slice(0, 14));
  deepEqual(await broker.inspector.retainedNames('a', 99), [...names.slice(0, 49), '$x']);
  deepEqual(await broker.inspector.retainedNames('b', 9), []);
});

test('the busiest clients are sorted by their rate, then by their total', async () => {
  const { broker, clock, connected, client } = testBroker();
  client();
  const [, earlier, busy] = await Promise.all(
    ['idle', 'earlier', 'busy'].map(clientId => connected({ clientId })),
  );
  for (const text of '12') await published(earlier, 'a', text);
  const lists = [undefined, 'idle'].map(async clientId =>
    (await broker.traffic({ sort: 'messagesIn', limit: 9, clientId })).map(
      one => `${one.clientId} ${one.perSecond.messagesIn}`,
    ),
  );
  await published(busy, 'a', '');
  await clock.advance(1000);
  deepEqual(await Promise.all(lists), [['busy 1', 'earlier 0', 'idle 0'], ['idle 0']]);
});

test("another home's client is no receiver here, even if its identifier looks like a flow's", async () => {
  const world = await meshWorld(['a', 'b']);
  await subscribe(await world.connected(world.keyOn('b', '_flow/')), '$share/g/t');
  deepEqual([...world.brokers.get('a')!.inspector.receivers('t')].filter(Boolean), []);
});

test('a site is a trusted user with a stored bridge, and is online while any of its bridges is', async () => {
  const trustedUsers = ['north', 'south', 'plain', 'clean'];
  const hooks = { authenticate: () => true };
  const world = await durableWorld({ topics: { trustedUsers }, hooks }, true);
  for (const clientId of ['north 1', 'north away', 'south away', 'plain', 'clean', 'stranger']) {
    const [username, state] = clientId.split(' ');
    const client = await world[username === 'clean' ? 'connected' : 'lasting']({
      clientId,
      username,
    });
    await subscribe(client, 't', { noLocal: true, retainAsPublished: username !== 'plain' });
    if (state === 'away') client.stream.destroy();
  }
  await world.settle();
  deepEqual(Object.fromEntries(await world.broker.inspector.sites()), {
    north: true,
    south: false,
  });
});
