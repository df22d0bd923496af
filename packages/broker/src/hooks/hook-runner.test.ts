import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { PacketType } from '@godwit/protocol';
import {
  publishOf,
  subscribe,
  type TestBroker,
  testBroker,
  textOf,
} from '../testing/test-broker.ts';
import type { AsyncHooks, PublishedMessage } from './hooks.ts';

const { disconnect, puback, publish, pubrec } = PacketType;
const persistent = { clientId: 'meter', protocolVersion: 4, cleanStart: false } as const;
const will = { topic: 'will', payload: Uint8Array.of(0x61), qos: 0, retain: false } as const;
const failure = 'Error: the database is down';

function throws(): never {
  throw new Error('the database is down');
}
const rejects = async (): Promise<never> => throws();
const hangs = (): Promise<never> => new Promise(() => {});

/** A broker whose hooks the test can replace, and the errors that it reports. */
function setUp(given: AsyncHooks = {}): TestBroker & { hooks: AsyncHooks; errors: string[] } {
  const errors: string[] = [];
  const hooks: AsyncHooks = { onProtocolError: (_, _code, text) => errors.push(text), ...given };
  return {
    ...testBroker({ hooks, limits: { hookTimeoutMs: 1000, closeGraceMs: 0 } }),
    hooks,
    errors,
  };
}

suite('the arguments of a hook', () => {
  test('stay valid, and hold no other bytes', async () => {
    const kept: PublishedMessage[] = [];
    const { connected, broker, settle } = setUp({ onPublish: (_, message) => kept.push(message) });
    const client = await connected({ will });
    for (const text of ['one', 'two'])
      client.send(publishOf('t', text, { properties: { contentType: text } }));
    await settle();
    broker.publish('t', 'own');
    client.stream.destroy();
    await settle();
    assert.deepEqual(
      kept.map(({ payload }) => payload.toString()),
      ['one', 'two', 'own', 'a'],
    );
    assert.equal(kept[0].properties?.contentType, 'one');
    assert.equal(kept[0].payload.buffer.byteLength, 3);
  });

  test('can be changed without effect on a will or a client', async () => {
    const { connected, broker } = setUp({
      authorizePublish(client, request) {
        Object.assign(client, { clientId: 'other' });
        Object.assign(request, { topic: 'other', retain: true });
        return true;
      },
    });
    const reader = await connected();
    await subscribe(reader, '#');
    await connected({ clientId: 'a', will });
    assert.equal(broker.disconnect('a'), true);
    await reader.expect({ type: publish, topic: 'will' });
    assert.equal(broker.metrics.retainedMessages, 0);
  });

  test('keep the properties that a hook adds to the client', async () => {
    const seen: unknown[] = [];
    const { connected, broker } = setUp({
      onConnect: client => Object.assign(client, { tenant: 7 }),
      onDisconnect: client =>
        seen.push(Reflect.get(client, 'tenant'), client.attributes?.get('site')),
    });
    await connected({ clientId: 'a' });
    await broker.setAttributes('a', { site: 'north' });
    broker.disconnect('a');
    assert.deepEqual(seen, [7, 'north']);
  });
});

suite('a failed hook loses no message', () => {
  const failures: Readonly<Record<string, AsyncHooks>> = {
    'authorizePublish throws': { authorizePublish: throws },
    'authorizePublish rejects': { authorizePublish: rejects },
    'authorizePublish hangs': { authorizePublish: hangs },
    'authorizePublish returns nothing': { authorizePublish: () => undefined as never },
    'onPublish throws': { onPublish: throws },
  };
  for (const [name, failing] of Object.entries(failures)) {
    for (const waitMs of [0, 1000]) {
      test(`QoS 2: ${name}, resent after ${waitMs} ms`, async () => {
        const { connected, clock, hooks } = setUp(failing);
        const reader = await connected();
        await subscribe(reader, 't');
        (await connected(persistent)).send(publishOf('t', '17', { qos: 2 }));
        await clock.advance(waitMs);
        Object.assign(hooks, { authorizePublish: undefined, onPublish: undefined });
        const again = await connected(persistent);
        again.send(publishOf('t', '17', { qos: 2, dup: true }));
        await again.expect({ type: pubrec });
        assert.equal(textOf(await reader.expect({ type: publish })), '17');
        await clock.advance(1000);
        await reader.expectNothing();
      });
    }
  }

  test('a will is published although onPublish throws', async () => {
    const { connected, errors } = setUp({ onPublish: throws });
    const reader = await connected();
    await subscribe(reader, '#');
    (await connected({ will })).stream.destroy();
    await reader.expect({ type: publish, topic: 'will' });
    assert.deepEqual(errors, [failure]);
  });

  test('a queue survives a failed check, and is not sent before the answer', async () => {
    const { connected, client, broker, hooks } = setUp();
    const first = await connected(persistent);
    const topics = ['revoked', 'filtered', 'allowed'];
    for (const topic of topics) await subscribe(first, topic);
    hooks.authorizeSubscribe = rejects;
    assert.equal(await broker.reauthorize(), 1);
    for (const topic of topics) broker.publish(topic, '', { qos: 1 });
    assert.notEqual((await client().connect(persistent)).reasonCode, 0);
    hooks.authorizeSubscribe = async (_, { filter }) => filter !== 'revoked';
    hooks.authorizeReceive = async () => topic => topic !== 'filtered';
    const back = await connected(persistent);
    await back.expect({ type: publish, topic: 'allowed' });
    await back.expectNothing();
  });
});

suite('checks fail closed', () => {
  for (const source of [
    'async () => false',
    '() => null',
    '() => ({ then: answer => answer(false) })',
  ]) {
    test(`isStillWelcome: ${source}`, async () => {
      const { connected, client, broker, hooks } = setUp({ isStillWelcome: async () => true });
      await connected();
      hooks.isStillWelcome = runInNewContext(source);
      assert.equal(await broker.reauthorize(), 1);
      assert.equal((await client().connect()).reasonCode, 0x87);
    });
  }

  const filters: Record<string, unknown> = {
    throws,
    rejects,
    'is async': async (): Promise<boolean> => false,
  };
  for (const [name, filter] of Object.entries(filters)) {
    test(`a receive filter that ${name} affects only its own client`, async () => {
      const { connected, errors } = setUp({
        authorizeReceive: ({ clientId }) => (clientId === 'a' ? (filter as never) : null),
      });
      const [filtered, other] = [await connected({ clientId: 'a' }), await connected()];
      for (const client of [filtered, other]) await subscribe(client, 't');
      for (const text of ['one', 'two']) {
        other.send(publishOf('t', text));
        await other.expect({ type: publish });
      }
      await filtered.expectNothing();
      assert.equal(errors.length, 1);
    });
  }

  test('a permission to publish that was pending during reauthorize is not cached', async () => {
    const answer = Promise.withResolvers<boolean>();
    const { connected, broker, hooks, settle } = setUp({ authorizePublish: () => answer.promise });
    const client = await connected();
    for (const packetId of [1, 2]) client.send(publishOf('t', '', { qos: 1, packetId }));
    await settle();
    hooks.authorizePublish = () => false;
    await broker.reauthorize();
    answer.resolve(true);
    await client.expect({ type: puback, packetId: 1 });
    await client.expect({ type: puback, packetId: 2, reasonCode: 0x87 });
  });

  test('a permission to subscribe that was pending during reauthorize is checked again', async () => {
    const answer = Promise.withResolvers<boolean>();
    const { connected, broker, hooks, settle } = setUp({
      authorizeSubscribe: () => answer.promise,
    });
    const client = await connected();
    const request = {
      filter: 't',
      qos: 0,
      noLocal: false,
      retainAsPublished: false,
      retainHandling: 0,
    } as const;
    client.send({ type: PacketType.subscribe, packetId: 1, subscriptions: [request] });
    await settle();
    hooks.authorizeSubscribe = () => false;
    await broker.reauthorize();
    answer.resolve(true);
    await client.expect({ type: PacketType.suback, reasonCodes: [0x87] });
  });

  test('a subscription ends if the rules changed during its second check too', async () => {
    const answers = [Promise.withResolvers<boolean>(), Promise.withResolvers<boolean>()];
    let asked = 0;
    const { connected, broker, settle } = setUp({
      authorizeSubscribe: () => answers[asked++]?.promise ?? false,
    });
    const client = await connected();
    const options = {
      qos: 0,
      noLocal: false,
      retainAsPublished: false,
      retainHandling: 0,
    } as const;
    const subscriptions = [{ filter: 't', ...options }];
    client.send({ type: PacketType.subscribe, packetId: 1, subscriptions });
    for (const answer of answers) {
      await settle();
      await broker.reauthorize();
      answer.resolve(true);
    }
    await client.expect({ type: disconnect, reasonCode: 0x87 });
  });
});

suite('errors are contained', () => {
  for (const name of ['onConnect', 'onSubscribe', 'onUnsubscribe', 'onPublish', 'onDisconnect']) {
    test(`a rejected ${name} is reported`, async () => {
      const { connected, settle, errors } = setUp({ [name]: rejects });
      const client = await connected();
      await subscribe(client, 't');
      client.send({ type: PacketType.unsubscribe, packetId: 2, filters: ['t'] });
      client.send(publishOf('t', ''));
      client.send({ type: disconnect, reasonCode: 0 });
      await settle();
      assert.deepEqual(errors, [failure]);
    });
  }

  for (const [name, onProtocolError] of Object.entries({
    throws,
    rejects,
    'is absent': undefined,
  })) {
    test(`the process gets one warning if onProtocolError ${name}`, async t => {
      const warn = t.mock.method(process, 'emitWarning', () => {});
      const { client } = setUp({ authenticate: rejects, onProtocolError });
      for (const one of [client(), client()]) assert.equal((await one.connect()).reasonCode, 0x83);
      assert.equal(warn.mock.callCount(), 1);
    });
  }

  test('onProtocolError can publish although onPublish rejects', async t => {
    const warn = t.mock.method(process, 'emitWarning', () => {});
    const { broker, hooks, settle } = setUp({ onPublish: rejects });
    hooks.onProtocolError = () => broker.publish('errors', '');
    broker.publish('t', '');
    await settle();
    assert.deepEqual([broker.metrics.protocolErrors, warn.mock.callCount()], [1, 1]);
  });

  test('a failing trace or observer is reported once and ends no connection', async () => {
    const { broker, connected, errors } = setUp();
    broker.tracer.start({}, rejects);
    broker.tracer.observe({ onFrame: throws, onClosed: throws });
    await subscribe(await connected(), 't');
    assert.deepEqual(errors, [failure, failure]);
  });

  test('errors of onLoad and memoryBytes are reported', async () => {
    const { hooks, errors } = setUp({ onLoad: throws });
    let calls = 0;
    const memoryBytes = (): number => (calls++ === 0 ? throws() : 2000);
    const { clock } = testBroker({ hooks, memoryBytes, limits: { memoryBytesMax: 1000 } });
    await clock.advance(20_000);
    assert.deepEqual(errors, [failure, failure]);
  });
});

test('close cancels the timers of pending hooks, and ends a pending reauthorize', async () => {
  const { broker, connected, clock, hooks } = setUp({ authorizePublish: hangs });
  (await connected()).send(publishOf('t', ''));
  hooks.isStillWelcome = hangs;
  await clock.settle();
  const done = Promise.all([broker.reauthorize(), broker.close()]);
  await clock.advance(100);
  await done;
  assert.deepEqual([clock.timerCount, broker.metrics.hookTimeouts], [0, 0]);
});

test('a protocol error that is the hit of a limit counts for that limit', async () => {
  const { broker, connected } = testBroker({ limits: { topicAliasMaximum: 1 } });
  const client = await connected();
  client.send(publishOf('a', 'x', { properties: { topicAlias: 2 } }));
  await client.expect({ type: disconnect, reasonCode: 0x94 });
  assert.deepEqual([broker.metrics.protocolErrors, broker.metrics.publishesRefusedAlias], [1, 1]);
});
