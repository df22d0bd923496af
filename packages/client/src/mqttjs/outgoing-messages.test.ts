import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '@godwit/runtime';
import { MqttError } from '../errors.ts';
import { type OutgoingMessage, OutgoingMessages } from './outgoing-messages.ts';
import { Store, type StoredPacket } from './store.ts';

interface Sent {
  readonly topic: string;
  readonly signal?: AbortSignal;
  readonly resolve: (result: { reasonCode: number }) => void;
  readonly reject: (error: unknown) => void;
}

/** Sends nothing, but shows what would be. */
function outgoing(store?: Store): { messages: OutgoingMessages; sent: Sent[] } {
  const sent: Sent[] = [];
  const messages = new OutgoingMessages(({ topic }, signal) => {
    const { promise, resolve, reject } = Promise.withResolvers<{ reasonCode: number }>();
    signal?.addEventListener('abort', () => reject(signal.reason));
    sent.push({ topic, signal, resolve, reject });
    return promise;
  }, store);
  return { messages, sent };
}

function message(topic: string): OutgoingMessage {
  return { cmd: 'publish', topic, payload: 'x', qos: 1, retain: false, dup: false };
}

function stored(store: Store): Promise<StoredPacket[]> {
  const packets: StoredPacket[] = [];
  const stream = store.createStream().on('data', packet => packets.push(packet));
  return new Promise(resolve => stream.on('end', () => resolve(packets)));
}

/** What is done at once is done. */
function turn(): Promise<void> {
  return new Promise(resolve => systemClock.defer(resolve));
}

test('a message can be given up by its number', async () => {
  const { messages, sent } = outgoing();
  assert.equal(messages.lastId, 0);
  const first = messages.publish(message('a'));
  const second = messages.publish(message('b'));
  messages.remove(messages.lastId);
  messages.remove(7);
  await assert.rejects(second, /Message removed/);
  sent[0].resolve({ reasonCode: 0 });
  await first;
  assert.equal(messages.lastId, 2);
});

test('the store has what the server has not', async () => {
  const store = new Store({ clean: false });
  const earlier = outgoing(store);
  const results = ['acknowledged', 'refused', 'left'].map(topic =>
    earlier.messages.publish(message(topic)),
  );
  await turn();
  assert.equal((await stored(store)).length, 3);
  earlier.sent[0].resolve({ reasonCode: 0 });
  earlier.sent[1].reject(new MqttError('publish-refused'));
  earlier.sent[2].reject(new MqttError('closed'));
  await Promise.allSettled(results);
  await earlier.messages.settled();
  store.close();
  assert.deepEqual(
    (await stored(store)).map(({ topic }) => topic),
    ['left'],
  );

  const later = outgoing(store);
  const published = later.messages.publish(message('new'));
  await turn();
  assert.deepEqual(
    later.sent.map(({ topic }) => topic),
    ['left', 'new'],
  );
  const numbers = (await stored(store)).map(({ messageId }) => messageId);
  assert.equal(new Set(numbers).size, 2);
  for (const { resolve } of later.sent) resolve({ reasonCode: 0 });
  await published;
  await later.messages.settled();
  assert.deepEqual(await stored(store), []);
});

test('what else MQTT.js left in the store is dropped', async () => {
  const store = new Store();
  store.put({ ...message('a'), cmd: 'pubrel', messageId: 9 });
  const { messages, sent } = outgoing(store);
  await messages.settled();
  assert.deepEqual([sent.length, await stored(store)], [0, []]);
});

test('a store that fails fails what is published', async () => {
  class Broken extends Store {
    override put(_packet: StoredPacket, done?: (error: Error) => void): this {
      done?.(new Error('disk full'));
      return this;
    }
  }
  const { messages, sent } = outgoing(new Broken());
  await assert.rejects(messages.publish(message('a')), /disk full/);
  assert.equal(sent.length, 0);
});
