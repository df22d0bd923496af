/** What the broker does with payloads that do not match a schema, on each way that a message can take. */
import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType, ReasonCode } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import type { BrokerOptions } from '../options/broker-options.ts';
import { durableWorld } from '../testing/durable-world.ts';
import { published, textsAt } from '../testing/mesh-clients.ts';
import { meshWorld } from '../testing/mesh-world.ts';
import { arrivedAt, publishOf, subscribe, testBroker, textOf } from '../testing/test-broker.ts';
import type { PayloadSchema } from './payload-schemas.ts';

const invalid = ReasonCode.payloadFormatInvalid;

function digits(fields: Partial<PayloadSchema> = {}): PayloadSchema {
  const check = (payload: Uint8Array) =>
    /^\d+$/.test(`${Buffer.from(payload)}`) ? null : 'no number';
  return { name: 'temp', filter: 'site/+', onMismatch: 'refuse', check, ...fields };
}

/** The messages that have arrived, each as `TOPIC PAYLOAD` and its user properties. */
async function linesAt(client: RawClient): Promise<string[]> {
  const packets = (await arrivedAt(client)).filter(packet => packet.type === PacketType.publish);
  return packets.map(one => {
    const properties = one.properties?.userProperties?.map(pair => pair.join('=')) ?? [];
    return [one.topic, textOf(one), ...properties].join(' ');
  });
}

async function checked(schema: PayloadSchema = digits(), options: BrokerOptions = {}) {
  const world = testBroker(options);
  world.broker.setSchemas([schema]);
  const watcher = await world.connected({ clientId: 'watcher' });
  for (const filter of ['#', '$rejected/#']) await subscribe(watcher, filter);
  return { ...world, watcher, device: await world.connected({ clientId: 'device' }) };
}

test('a refused message is not delivered or retained; its sender and the operator learn why', async () => {
  const { broker, watcher, device } = await checked();
  await published(device, 'site/a', '20', { retain: true });
  const userProperties = [
    ['$clientid', 'other'],
    ['reason', 'forged'],
    ['unit', 'C'],
  ] as const;
  device.send(publishOf('site/a', 'hot', { qos: 1, retain: true, properties: { userProperties } }));
  const properties = { reasonString: 'no number' };
  await device.expect({ type: PacketType.puback, reasonCode: invalid, properties });
  deepEqual(await linesAt(watcher), [
    'site/a 20',
    '$rejected/site/a hot unit=C reason=no number $clientid=device',
  ]);
  deepEqual([broker.metrics.retainedMessages, broker.metrics.schemaRefused], [1, 1]);
  const [{ cause, clientId, topic, detail }] = broker.refusals.list();
  deepEqual(
    [cause, clientId, topic, detail],
    ['schema', 'device', 'site/a', 'schema temp: no number'],
  );
  equal(await published(device, 'site/a', '', { retain: true }), 0);
  equal(broker.metrics.retainedMessages, 0);
  equal(await published(device, 'site/a', ''), invalid);
});

test('every message of a burst is checked, and a refused QoS 2 identifier is free again', async () => {
  const { watcher, device } = await checked();
  for (const text of ['1', '2', '3', 'x', '4']) device.send(publishOf('site/a', text));
  for (const [text, reasonCode] of [
    ['y', invalid],
    ['5', 0],
  ] as const) {
    device.send(publishOf('site/a', text, { qos: 2 }));
    await device.expect({ type: PacketType.pubrec, reasonCode });
  }
  const delivered = (await linesAt(watcher)).filter(line => line.startsWith('site/'));
  deepEqual(
    delivered,
    ['1', '2', '3', '4', '5'].map(text => `site/a ${text}`),
  );
});

test('MQTT 3 is acknowledged once the rejected copy is durable, and stays connected', async () => {
  const world = await durableWorld();
  world.broker.setSchemas([digits()]);
  await world.lasting({}, '$rejected/#');
  const device = world.client(4);
  await device.connect({ clientId: 'old' });
  device.send(publishOf('site/a', 'hot', { qos: 1 }));
  deepEqual(await arrivedAt(device), []);
  await world.sync();
  await device.expect({ type: PacketType.puback });
  await published(device, 'site/a', '1');
  const next = await world.crash();
  const keeper = await next.lasting();
  await next.sync();
  deepEqual(await linesAt(keeper), ['$rejected/site/a hot reason=no number $clientid=old']);
});

test('with `disconnect`, MQTT 3 loses its connection each time, and MQTT 5 is told as before', async () => {
  const { broker, client, watcher, device } = await checked(digits({ onMismatch: 'disconnect' }));
  for (const qos of [0, 1, 2, 2] as const) {
    const old = client(4);
    await old.connect({ clientId: 'old', cleanStart: false });
    old.send(publishOf('site/a', 'hot', { qos }));
    await old.expectClosed();
    deepEqual(await linesAt(watcher), ['$rejected/site/a hot reason=no number $clientid=old']);
  }
  const causes = broker.refusals.list().map(({ kind, cause }) => `${kind} ${cause}`);
  deepEqual(causes.sort(), ['disconnect schema', 'publish schema']);
  equal(await published(device, 'site/a', 'hot'), invalid);
  equal(await published(device, 'site/a', '1'), 0);
});

test('a marked message is delivered and retained with its error', async () => {
  const { broker, watcher, device } = await checked(digits({ onMismatch: 'mark' }));
  equal(await published(device, 'site/a', 'hot', { retain: true }), 0);
  await subscribe(device, 'site/a');
  for (const client of [watcher, device]) {
    deepEqual(await linesAt(client), ['site/a hot schema-error=no number']);
  }
  deepEqual([broker.metrics.schemaMarked, broker.refusals.list()[0].cause], [1, 'schema']);
});

test('an error is cut and escaped, and left out for a client with small packets', async () => {
  const { connected, device } = await checked(
    digits({ check: () => `\0\ud800${'x'.repeat(999)}` }),
  );
  device.send(publishOf('site/a', '', { qos: 1 }));
  const properties = { reasonString: `\\u{0}\\u{d800}${'x'.repeat(198)}…` };
  await device.expect({ type: PacketType.puback, properties });
  const small = await connected({ clientId: 'small', properties: { maximumPacketSize: 100 } });
  equal(await published(small, 'site/a', ''), invalid);
  equal(await published(device, `site/${'a'.repeat(65_530)}`, ''), invalid);
});

test('the first schema applies to the final topic, after authorization, and once', async () => {
  const topics = { rewrite: [{ from: 'old/+', to: 'site/{1}' }], delayMaxSeconds: 9 };
  const authorizePublish = async (_: unknown, { topic }: { topic: string }) => topic !== 'site/no';
  const { broker, clock, watcher, device } = await checked(digits(), {
    topics,
    hooks: { authorizePublish },
  });
  equal(await published(device, 'site/no', 'x'), ReasonCode.notAuthorized);
  equal(await published(device, '$delayed/1/old/a', 'x'), invalid);
  deepEqual(await linesAt(watcher), ['$rejected/site/a x reason=no number $clientid=device']);
  broker.setSchemas([digits({ filter: '#', onMismatch: 'mark' }), digits()]);
  await published(device, '$delayed/1/old/a', 'y');
  await clock.advance(3000);
  deepEqual(await linesAt(watcher), ['site/a y schema-error=no number']);
});

test('a change reaches topics in use, and $rejected is closed only while there are schemas', async () => {
  const { broker, connected } = testBroker({ hooks: { authorizePublish: () => true } });
  const [device, forger] = [await connected({ clientId: 'a' }), await connected({ clientId: 'b' })];
  const codes = async () => [
    await published(device, 'site/a', 'x'),
    await published(forger, '$rejected/a', 'x'),
  ];
  const open = [ReasonCode.noMatchingSubscribers, ReasonCode.noMatchingSubscribers];
  deepEqual(await codes(), open);
  broker.setSchemas([digits()]);
  throws(() => broker.setSchemas([digits({ filter: 'a/#/b' })]), /schemas.0.filter/);
  deepEqual(await codes(), [invalid, ReasonCode.notAuthorized]);
  broker.setSchemas([]);
  deepEqual(await codes(), open);
});

test('a will is checked at CONNECT; one that a later schema would refuse is marked', async () => {
  const { broker, client, connected, watcher, settle } = await checked();
  const will = publishOf('site/a', 'gone');
  const { reasonCode, properties } = await client().connect({ clientId: 'bad', will });
  deepEqual([reasonCode, properties?.reasonString], [invalid, 'no number']);
  await settle();
  const [{ cause, detail }] = broker.refusals.list();
  deepEqual([cause, detail], ['schema', 'its will for "site/a"; schema temp: no number']);
  equal((await client(4).connect({ clientId: 'old', will })).reasonCode >= 0x80, true);
  broker.setSchemas([]);
  await connected({ clientId: 'early', will });
  broker.setSchemas([digits()]);
  broker.disconnect('early');
  deepEqual(await linesAt(watcher), ['site/a gone schema-error=no number']);
});

test('the messages of the embedding program are checked too', async () => {
  const { broker, watcher } = await checked();
  deepEqual([broker.publish('site/a', 'x'), broker.publish('site/a', '1')], [false, true]);
  const messages = ['2', 'y', '3'].map(text => publishOf('site/a', text, { qos: 1 }));
  deepEqual(await broker.publishDurably(messages), { count: 1, fault: 'schema temp: no number' });
  deepEqual(await textsAt(watcher), ['1', '2']);
});

test('only the home of the publisher checks, and other homes get the mark or the copy', async () => {
  const world = await meshWorld(['a', 'b']);
  for (const broker of world.brokers.values()) {
    broker.setSchemas([digits({ filter: 'site/soft', onMismatch: 'mark' }), digits()]);
  }
  const watcher = await world.connected(world.keyOn('b', 'watcher'));
  for (const filter of ['#', '$rejected/#']) await subscribe(watcher, filter);
  const id = world.keyOn('a', 'device');
  const device = await world.connected(id);
  for (const topic of ['site/soft', 'site/hard']) await published(device, topic, 'x');
  deepEqual(await linesAt(watcher), [
    'site/soft x schema-error=no number',
    `$rejected/site/hard x reason=no number $clientid=${id}`,
  ]);
});

/** A broker whose schema takes 5 ms for each payload, and lists the payloads in `seen`. */
function slowlyChecked() {
  const world = testBroker();
  const { clock } = world;
  const seen: string[] = [];
  const monotonicMs = clock.monotonicMs.bind(clock);
  Object.assign(clock, { monotonicMs: () => monotonicMs() + 5 * seen.length });
  const check = (payload: Uint8Array) => (seen.push(`${Buffer.from(payload)}`) > 0 ? null : '');
  world.broker.setSchemas([digits({ check })]);
  return { world, seen };
}

test('a long list of slow checks is published in parts', async () => {
  const messages = Array.from({ length: 9 }, () => publishOf('site/a', '1'));
  const { world } = slowlyChecked();
  // A broker with an engine takes no message before it has started.
  await world.settle();
  const publishing = world.broker.publishDurably(messages);
  await world.settle();
  deepEqual(await publishing, { count: 4, fault: null });
});

test('a client whose payloads are slow to check waits for its next turn', async () => {
  const { world, seen } = slowlyChecked();
  const [busy, other] = [
    await world.connected({ clientId: 'a' }),
    await world.connected({ clientId: 'b' }),
  ];
  for (let count = 0; count < 20; count += 1) busy.send(publishOf('site/a', 'busy'));
  other.send(publishOf('site/b', 'other'));
  await world.settle();
  deepEqual([seen.length, seen.indexOf('other') < 3], [21, true]);
});
