import { deepEqual, throws } from 'node:assert/strict';
import { suite, test } from 'node:test';
import { PacketType, type PublishPacket, type UserProperty } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import { Broker } from '../broker.ts';
import type { Hooks } from '../hooks/hooks.ts';
import { durableWorld } from '../testing/durable-world.ts';
import { arrivedAt, publishOf, subscribe, testBroker } from '../testing/test-broker.ts';

const hooks: Hooks = {
  authenticate: ({ password }) => ({ reasonCode: 0, isAnonymous: password === undefined }),
  attributesOf: () => [
    { path: 'site', value: 'north', source: 'identity' },
    { path: 'claim', value: 'x', source: 'client' },
  ],
};
const ada = { clientId: 'meter', username: 'ada', password: Buffer.from('x'), keepAlive: 0 };
const forged: UserProperty[] = [
  ['$clientid', 'x'],
  ['own', '1'],
  ['$client_username', 'root'],
  ['$attr.claim', 'x'],
  ['$timestamp', '0'],
];
const stamp = [
  { filter: 'site/time', fields: ['time'] },
  { filter: 'site/#', attributes: ['site', 'claim'] },
] as const;

async function stampsAt(client: RawClient): Promise<string[]> {
  const packets = (await arrivedAt(client)) as PublishPacket[];
  return packets.map(({ properties }) =>
    (properties?.userProperties ?? []).map(one => one.join('=')).join(' '),
  );
}

suite('stamps', () => {
  test('replace what a client claims, on matching topics only', async () => {
    const world = testBroker({ hooks, topics: { stamp } });
    const [watcher, meter] = [await world.connected({ clientId: 'w' }), await world.connected(ada)];
    const guest = await world.connected({ clientId: 'guest', username: 'ada' });
    await subscribe(watcher, '#', { qos: 0 });
    const properties = { userProperties: forged };
    for (const topic of ['site/a', 'site/a', 'site/time'])
      meter.send(publishOf(topic, 'x', { properties }));
    meter.send(publishOf('other', 'x', { properties: { userProperties: [forged[0]] } }));
    await world.settle();
    guest.send(publishOf('site/a', 'x', { properties }));
    await world.settle();
    world.broker.publish('site/a', 'x');
    const time = `$timestamp=${world.clock.wallMs()}`;
    const full = `own=1 $clientid=meter $client_username=ada ${time} $attr.site=north`;
    deepEqual(await stampsAt(watcher), [
      full,
      full,
      `own=1 ${time}`,
      '$clientid=x',
      `own=1 $clientid=guest ${time} $attr.site=north`,
      '',
    ]);
  });

  test('are on the retained and delayed messages of an MQTT 3 client, and on rewritten topics', async () => {
    const topics = {
      stamp: [{ filter: 'site/#', fields: ['clientId'] } as const],
      delayMaxSeconds: 9,
      rewrite: [{ from: 'old', to: 'site/new' }],
    };
    const world = testBroker({ topics });
    const old = await world.connected({ clientId: 'old', protocolVersion: 4 });
    old.send(publishOf('site/kept', 'x', { retain: true }));
    const watcher = await world.connected({ clientId: 'w' });
    await subscribe(watcher, '#', { qos: 0 });
    for (const topic of ['old', '$delayed/1/site/late']) old.send(publishOf(topic, 'x'));
    await world.clock.advance(4000);
    deepEqual(await stampsAt(watcher), Array(3).fill('$clientid=old'));
  });

  test('keep the expiry of a retained message', async () => {
    const world = testBroker({ topics: { stamp } });
    const client = await world.connected({ clientId: 'a', keepAlive: 0 });
    client.send(
      publishOf('site/a', 'x', { retain: true, properties: { messageExpiryInterval: 10 } }),
    );
    await world.clock.advance(4000);
    await subscribe(client, '#', { qos: 0 });
    const { properties } = (await client.expect(PacketType.publish)) as PublishPacket;
    deepEqual(properties?.messageExpiryInterval, 6);
  });

  test('a will has its client and the time of its publication, also after a crash', async () => {
    const before = await durableWorld({ hooks, topics: { stamp }, willGraceMs: 5000 }, true);
    const will = {
      topic: 'site/will',
      payload: Buffer.from('x'),
      qos: 0,
      retain: false,
      properties: { userProperties: forged },
    } as const;
    await before.connected({ ...ada, will });
    await before.connected({ clientId: 'guest', username: 'ada', will });
    const world = await before.crash();
    const watcher = await world.connected({ clientId: 'w' });
    await subscribe(watcher, '#', { qos: 0 });
    const startMs = world.clock.wallMs();
    await world.clock.advance(7000);
    const stamps = (await stampsAt(watcher)).map(text =>
      text.replace(/\d{5,}/, ms => (Number(ms) >= startMs + 5000 ? 'late' : ms)),
    );
    deepEqual(stamps.sort(), [
      'own=1 $clientid=guest $timestamp=late',
      'own=1 $clientid=meter $client_username=ada $timestamp=late',
    ]);
  });

  test('a wrong rule is refused', () => {
    throws(() => new Broker({ topics: { stamp: [{ filter: 'a/#/b' }] } }), /stamp.0.filter/);
    throws(
      () => new Broker({ topics: { stamp: [{ filter: '#', fields: ['user' as never] }] } }),
      /stamp.0.fields/,
    );
  });
});
