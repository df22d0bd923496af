import { deepEqual, equal, match, rejects, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { until } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import type { Interceptor } from '../hooks/hooks.ts';
import { newContext } from '../new-context.ts';
import { HandEngine } from '../testing/hand-engine.ts';
import { type SocketBroker, socketBroker } from '../testing/socket-broker.ts';
import { publishOf, subscribe, testBroker, textOf } from '../testing/test-broker.ts';

const shout: Interceptor = (_, message) =>
  message.text() !== 'bad' && { payload: `${message.text()}!` };
const kept = { qos: 1, retain: true } as const;
const init = (text: string) => ({ topic: 'a/b', payload: Buffer.from(text), ...kept });
const persistent = {
  clientId: 'away',
  cleanStart: false,
  properties: { sessionExpiryInterval: 600 },
};

type Send = (world: SocketBroker, text: string) => unknown;
const sent =
  (topic: string, fields: object, protocolVersion: 4 | 5 = 5): Send =>
  async ({ connected }, text) =>
    (await connected({ protocolVersion })).send(publishOf(topic, text, { ...kept, ...fields }));
const ways: Record<string, Send> = {
  'MQTT 5.0': sent('a/b', {}),
  'MQTT 3.1.1 with QoS 2': sent('a/b', { qos: 2 }, 4),
  'a topic alias': sent('a/b', { properties: { topicAlias: 1 } }),
  'a delay': sent('$delayed/1/a/b', {}),
  'a mounted WebSocket': async ({ broker, connected }, text) => {
    const { url } = await broker.listen('ws://127.0.0.1:0/', { mountPoint: 'a/' });
    (await connected({}, url)).send(publishOf('b', text, kept));
  },
  'a will': async ({ connected }, text) =>
    (await connected({ ...persistent, clientId: text, will: init(text) })).stream.destroy(),
  publish: ({ broker }, text) => broker.publish('a/b', text, kept),
  publishDurably: ({ broker }, text) => broker.publishDurably([init(text)]),
};

for (const [way, send] of Object.entries(ways)) {
  test(`with ${way}, only the changed message is delivered, retained and stored`, async t => {
    const engine = new HandEngine(true);
    const hooks = { interceptPublish: { 'a/+': shout } };
    const world = new Fixture(t).own(
      await socketBroker({ engine, hooks, topics: { delayMaxSeconds: 1 } }),
    );
    const { broker } = world;
    const away = await world.connected(persistent);
    await subscribe(away, 'a/#');
    away.stream.destroy();
    const texts: string[] = [];
    const reading = broker.subscribe('#').each(message => texts.push(message.text()));
    await send(world, 'good');
    await until(() => texts.length > 0);
    await send(world, 'bad');
    await until(() => broker.metrics.publishesUnauthorized === 1);
    match(JSON.stringify(broker.refusals.list()), /interceptPublish refused/);
    equal(broker.metrics.willsPublished, way === 'a will' ? 1 : 0);
    await broker.close();
    await reading;
    deepEqual(texts, ['good!']);

    const next = new Fixture(t).own(await socketBroker({ engine: engine.crash() }));
    next.broker.publish('a/b', 'last', { qos: 1 });
    const back = await next.connected(persistent);
    for (const text of ['good!', 'last'])
      equal(textOf(await back.expect(PacketType.publish)), text);
    const retained = next.broker.subscribe('#');
    await retained.unsubscribe();
    await retained.each(message => texts.push(message.text()));
    deepEqual(texts, ['good!', 'good!']);
  });
}

test('a refusal carries its reason, and a failed hook lets the client resend', async t => {
  let calls = 0;
  const interceptPublish: Interceptor = (client, { clientId }) => {
    calls += 1;
    if (calls === 1) throw new Error('not yet');
    return { reasonCode: 0x99, reasonString: `${client?.clientId} ${clientId}` };
  };
  const { connected } = new Fixture(t).own(
    await socketBroker({
      hooks: { interceptPublish, onProtocolError() {} },
    }),
  );
  const first = await connected(persistent);
  first.send(publishOf('$own/a', 'x', { qos: 2 }));
  await first.expect({ type: PacketType.disconnect, reasonCode: 0x83 });
  const second = await connected(persistent);
  second.send(publishOf('$own/a', 'x', { qos: 2, dup: true }));
  const { reasonCode, properties } = await second.expect(PacketType.pubrec);
  deepEqual([reasonCode, properties?.reasonString], [0x99, 'away away']);
});

test('matching functions run in order, before schemas and stamps, and properties stay', async () => {
  const binary: Interceptor = (_, { payload }) => ({ payload: Uint8Array.of(...payload, 0xff) });
  const { broker, connected, clock } = testBroker({
    hooks: {
      interceptPublish: { 'a/#': shout, 'b/#': () => false, '+/b': binary, '#': () => true },
    },
    topics: { stamp: [{ filter: '#', fields: ['clientId'] }] },
  });
  const check = ({ length }: Uint8Array) => (length === 3 ? null : 'unchanged');
  broker.setSchemas([{ name: 'three', filter: '#', onMismatch: 'refuse', check }]);
  const client = await connected({ clientId: 'lamp' });
  const given = { contentType: 'x', messageExpiryInterval: 9, payloadFormatIndicator: 1 } as const;
  client.send(publishOf('a/b', 'A', { retain: true, properties: given }));
  await clock.advance(2000);
  await subscribe(client, '#');
  const { payload, properties } = await client.expect(PacketType.publish);
  deepEqual([...payload], [0x41, 0x21, 0xff]);
  deepEqual(JSON.parse(JSON.stringify(properties)), {
    contentType: 'x',
    messageExpiryInterval: 7,
    userProperties: [['$clientid', 'lamp']],
  });
});

test('the hook may publish, subscribe and end the session of its client', async t => {
  const texts: string[] = [];
  const hook: Interceptor = (client, message) => {
    void broker.subscribe('#').each(one => texts.push(one.text()));
    broker.publish('audit', 'seen');
    broker.endSession(client!.clientId);
    return message;
  };
  const { broker, connected } = new Fixture(t).own(
    await socketBroker({ hooks: { interceptPublish: { a: hook } } }),
  );
  const client = await connected();
  client.send(publishOf('a', 'x', kept));
  await client.expect({ type: PacketType.disconnect, reasonCode: 0x98 });
  deepEqual([texts, broker.metrics.protocolErrors], [['seen', 'x'], 0]);
});

test("other topics and the broker's own keep the fast lane", () => {
  const hooks = { interceptPublish: { 'a/#': shout, '$SYS/#': shout, '$presence/#': shout } };
  const { router } = newContext({ hooks, presence: {} });
  const stepsOf = (topic: string) => router.route(Buffer.from(topic), 0, topic.length).steps.length;
  deepEqual(['a/b', 'b', '$SYS/a', '$presence/a'].map(stepsOf), [1, 0, 0, 0]);
});

test('a wrong answer publishes nothing, and says what to return', async () => {
  const answers: [RegExp, (message: object) => unknown][] = [
    [/with undefined; return true/, () => undefined],
    [/with null/, () => null],
    [/with string/, () => 'text'],
    [/with another object/, () => Buffer.from('text')],
    [/with a promise/, () => Promise.resolve(true)],
    [/assigned to message.payload/, message => Reflect.set(message, 'payload', 'x')],
    [/cannot change topic/, message => ({ ...message, topic: 'b' })],
    [/payload: has type number/, () => ({ payload: 7 })],
    [/reasonCode: is 1/, () => ({ reasonCode: 1 })],
  ];
  for (const [error, answer] of answers) {
    const { broker } = testBroker({ hooks: { interceptPublish: (_, one) => answer(one) as true } });
    await broker.start();
    throws(() => broker.publish('a', 'x', kept), error);
    await rejects(broker.publishDurably([init('x')]), error);
    equal(broker.metrics.retainedMessages, 0);
  }
});

test('a hook that could not work is refused at once', () => {
  const faults: [RegExp, object][] = [
    [/must not be async/, { hooks: { interceptPublish: async () => true } }],
    [/\['a'\]: must not be async/, { hooks: { interceptPublish: { a: async () => true } } }],
    [/expected a function/, { hooks: { interceptPublish: { a: true } } }],
    [/one for each filter/, { hooks: { interceptPublish: new Map() } }],
    [/not a topic filter/, { hooks: { interceptPublish: { 'a#': shout } } }],
    [/not a topic filter/, { hooks: { interceptPublish: { '$share/g/a': shout } } }],
    [/mean interceptPublish/, { hooks: { interceptPublsh: { a: shout } } }],
    [/mean hooks.interceptPublish/, { interceptPublish: { a: shout } }],
  ];
  for (const [error, options] of faults) throws(() => testBroker(options), error);
  const access: object = { interceptPublish: shout };
  throws(() => testBroker().broker.entrance({ access }), /belongs in the broker's hooks/);
});

test('the hook gets the same client object as the other hooks', async () => {
  const known = new Set<unknown>();
  const { connected } = testBroker({
    hooks: { onConnect: one => known.add(one), interceptPublish: one => known.has(one) },
  });
  const client = await connected();
  client.send(publishOf('a', 'x', { qos: 1 }));
  await client.expect({ type: PacketType.puback, reasonCode: 0x10 });
});
