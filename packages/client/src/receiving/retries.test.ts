/** A failing or stuck handler loses no message, and the program is told once. */
import { deepEqual, equal, match } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { MqttError } from '../errors.ts';
import type { Subscription } from '../message/subscription.ts';
import { persistent, ReceivingClient } from '../testing/receiving-client.ts';

const never = () => new Promise(() => {});
const fail = () => Promise.reject(new Error('no database'));
const retrying = { onError: () => 'retry' as const };

/** A persistent client that has been sent the messages `a` and `b`. `handle` gets the number of its call. */
async function handling(
  t: TestContext,
  handle: (call: number) => unknown,
  options: Parameters<Subscription['each']>[1] = {},
) {
  const client = new ReceivingClient(t, persistent);
  const subscription = await client.settled(client.mqtt.subscribe('+', { qos: 1 }));
  const calls: string[] = [];
  const errors: unknown[] = [];
  subscription
    .each(({ topic }) => handle(calls.push(`${topic} ${client.clock.monotonicMs()}`)), options)
    .catch(error => errors.push(error));
  for (const topic of 'ab') await client.send(topic);
  return { client, clock: client.clock, subscription, calls, errors };
}

test('a handler is retried after growing pauses, and no message overtakes it', async t => {
  const { client, clock, calls } = await handling(t, call => call < 4 && fail(), retrying);
  await clock.advance(6999);
  deepEqual(client.answers, []);
  await clock.advance(1);
  deepEqual(calls, ['a 0', 'a 1000', 'a 3000', 'a 7000', 'b 7000']);
  deepEqual([client.answers, client.warnings.length], [[1, 2], 1]);
});

for (const drain of [false, true]) {
  test(`a close ${drain ? 'with' : 'without'} drain ends the retries, and leaves all messages to the server`, async t => {
    const { client, clock, calls } = await handling(t, fail, retrying);
    void client.mqtt.close({ drain });
    await clock.settle();
    deepEqual(
      [client.mqtt.state, calls, client.answers, clock.timerCount],
      ['closed', ['a 0'], [], 0],
    );
  });
}

for (const [title, error, isRetried] of [
  ['an expired message', new MqttError('expired'), true],
  ['a wrapped timeout', new Error('failed', { cause: new MqttError('timeout') }), true],
  ["the program's own error", new Error('failed'), false],
] as const) {
  test(`in an outage, ${title} ${isRetried ? 'is retried after the reconnect' : 'ends the reading'}`, async t => {
    const first = Promise.withResolvers();
    const { client, clock, calls, errors } = await handling(t, call => call === 1 && first.promise);
    client.missing.add('a');
    await client.drop();
    first.reject(error);
    await clock.advance(2000);
    client.missing.clear();
    await clock.advance(1000);
    deepEqual([calls, errors], isRetried ? [['a 0', 'a 3000', 'b 3000'], []] : [['a 0'], [error]]);
  });
}

for (const [title, verdict, runs] of [
  ['nothing', undefined, 3],
  ['a promise', Promise.resolve(), 3],
  ['a number', 1, 3],
  ["'stop'", 'stop', 1],
] as const) {
  test(`in an outage, an onError that returns ${title} leads to ${runs} run(s)`, async t => {
    const first = Promise.withResolvers();
    const { client, clock, calls } = await handling(t, call => call === 1 && first.promise, {
      onError: () => verdict as never,
    });
    await client.drop();
    first.reject(new MqttError('timeout'));
    await clock.advance(3000);
    equal(calls.length, runs);
  });
}

test('a missing responder is retried only during the minute after a reconnect', async t => {
  const error = new MqttError('no-responder');
  const { client, clock, errors } = await handling(t, call => call > 2 && Promise.reject(error));
  await client.drop();
  await clock.advance(1000);
  await client.send('c');
  await clock.advance(59_000);
  deepEqual(errors, []);
  await clock.advance(10_000);
  deepEqual(errors, [error]);
});

test("a fatal error ends the other handlers' retries at once, and the next reader gets both messages", async t => {
  const { clock, subscription, errors } = await handling(t, fail, {
    concurrency: 2,
    onError: (_, { topic }) => (topic === 'a' ? 'retry' : 'stop'),
  });
  equal(errors.length, 1);
  const topics: string[] = [];
  void subscription.each(({ topic }) => topics.push(topic));
  await clock.settle();
  deepEqual(topics, ['a', 'b']);
});

for (const [title, handle, warning] of [
  ['has finished', () => {}, /^$/],
  ['hangs in its first message', never, /^.*has not finished a message.*$/],
  [
    'hangs in its last message',
    (call: number) => call === 2 && never(),
    /^.*has not finished a message.*$/,
  ],
  ['keeps failing', fail, /^a handler failed.*$/],
  [
    'hangs after many failures',
    (call: number) => (call < 12 ? fail() : never()),
    /failed.*\n.*has not finished/,
  ],
] as const) {
  test(`the warnings about a handler that ${title}`, async t => {
    const { client, clock } = await handling(t, handle, retrying);
    await clock.advance(300_000);
    match(client.warnings.join('\n'), warning);
  });
}

for (const [reader, waitMs] of [
  ['handler', 30_000],
  ['loop', 5000],
] as const) {
  test(`a drain gives up on a stuck ${reader} after ${waitMs} ms, and does not acknowledge its message`, async t => {
    const client = new ReceivingClient(t, persistent);
    const subscription = await client.settled(client.mqtt.subscribe('a', { qos: 1 }));
    void (reader === 'loop'
      ? subscription[Symbol.asyncIterator]().next()
      : subscription.each(never));
    await client.send('a');
    void client.mqtt.close({ drain: true });
    await client.clock.advance(waitMs - 1);
    equal(client.warnings.length, 0);
    await client.clock.advance(1);
    match(client.warnings[0], /stops waiting for a message in use/);
    deepEqual([client.mqtt.state, client.answers, client.clock.timerCount], ['closed', [], 0]);
  });
}

for (const [title, options, qos, count] of [
  ['a clean session', {}, 1, 2],
  ['a persistent session', persistent, 1, 1],
  ['a persistent session with QoS 0', persistent, 0, 2],
] as const) {
  test(`when the client gives up, ${title} ${count === 2 ? 'handles' : 'leaves'} its unread message`, async t => {
    const client = new ReceivingClient(t, { ...options, reconnect: false });
    const gate = Promise.withResolvers<void>();
    const handle = t.mock.fn(() => gate.promise);
    void (await client.settled(client.mqtt.subscribe('a', { qos }))).each(handle).catch(() => {});
    for (const _ of [1, 2]) await client.send('a', { qos });
    await client.drop();
    gate.resolve();
    await client.clock.settle();
    equal(handle.mock.callCount(), count);
  });
}
