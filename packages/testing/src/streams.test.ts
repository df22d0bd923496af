import assert from 'node:assert/strict';
import { test } from 'node:test';
import { json, readStream, type StreamEntry, text, workQueue } from '@godwit/client';
import { createTestBroker } from './test-broker.ts';

const streams = [{ name: 'readings', filter: 'site/#', keepSeconds: 600 }];
const queues = [{ name: 'jobs', filter: 'jobs/#', attemptsMax: 3 }];

async function take<T>(entries: AsyncIterator<StreamEntry<T>>, count: number): Promise<T[]> {
  const values: T[] = [];
  while (values.length < count) values.push((await entries.next()).value.value);
  return values;
}

test('a client reads a stream from the past, apart from its live subscription', async () => {
  await using broker = await createTestBroker({ streams });
  await using client = await broker.connect();
  const live = await client.subscribe('site/#', { qos: 1 });
  const heard: string[] = [];
  void live.each(message => void heard.push(message.text()));
  for (const celsius of [18, 19, 20]) {
    await client.publish('site/a', JSON.stringify({ celsius }), { qos: 1 });
    await broker.advance(60_000);
  }
  const codec = json<{ celsius: number }>();
  const readings = await readStream(client, 'readings', { from: '-150s', codec });
  const entries = readings[Symbol.asyncIterator]();
  const { value, offset, time, skipped } = (await entries.next()).value;
  assert.deepEqual([value, offset, skipped], [{ celsius: 19 }, 2, 0]);
  assert.equal(time.getTime(), broker.clock.wallMs() - 120_000);
  broker.publish('site/a', '{"celsius":21}');
  assert.deepEqual(await take(entries, 2), [{ celsius: 20 }, { celsius: 21 }]);
  assert.equal(heard.length, 4);
});

test('a reader that loses its session continues behind its last entry', async () => {
  await using broker = await createTestBroker({ streams });
  await using client = await broker.connect({ clientId: 'reader' });
  for (const value of ['1', '2']) broker.publish('site/a', value);
  const options = { from: 'earliest', filter: 'site/+', codec: text() } as const;
  const entries = (await readStream(client, 'readings', options))[Symbol.asyncIterator]();
  assert.deepEqual(await take(entries, 2), ['1', '2']);
  broker.disconnect('reader', { reasonCode: 0x8b });
  broker.publish('site/a', '3');
  await broker.advance(60_000);
  assert.deepEqual(await take(entries, 1), ['3']);
});

test('MQTT 3.1.1 reads a stream with subscribe', async () => {
  await using broker = await createTestBroker({ streams });
  await using client = await broker.connect({ protocolVersion: 4 });
  await client.publish('site/a', 'old', { qos: 1 });
  await assert.rejects(readStream(client, 'readings'), { code: 'not-supported' });
  const subscription = await client.subscribe('$stream/readings@earliest');
  await broker.subscribed('$stream/readings@earliest');
  assert.equal((await subscription[Symbol.asyncIterator]().next()).value?.text(), 'old');
});

test('a job that throws comes again on virtual time, and dies after its last attempt', async () => {
  await using broker = await createTestBroker({ queues });
  await using client = await broker.connect();
  const seen: string[] = [];
  const handle = ({ value, attempt }: { value: number; attempt: number }): void => {
    seen.push(`${value}/${attempt}`);
    if (attempt < value) throw new Error('not yet');
  };
  await using _ = await workQueue(client, 'jobs', handle, { codec: json<number>() });
  for (const payload of ['1', '2', '9', 'no JSON']) broker.publish('jobs/a', payload);
  await broker.advance(10_000);
  assert.deepEqual(seen, ['1/1', '2/1', '9/1', '2/2', '9/2', '9/3']);
  const { items } = await broker.queues.deadLetters('jobs');
  assert.deepEqual(
    items.map(({ payload }) => Buffer.from(payload).toString()),
    ['no JSON', '9'],
  );
});

test('a worker that stops finishes the jobs that it has, and fails none', async () => {
  await using broker = await createTestBroker({ queues });
  await using client = await broker.connect();
  const gate = Promise.withResolvers<void>();
  const worker = await workQueue(client, 'jobs', () => gate.promise);
  for (let i = 0; i < 20; i += 1) broker.publish('jobs/a', '');
  await broker.advance(100);
  const stopped = worker.stop();
  await broker.advance(100);
  gate.resolve();
  await stopped;
  await broker.advance(100);
  const [{ counts, waitingMessages, workers }] = broker.queues.list();
  assert.deepEqual([counts.done, counts.failed, waitingMessages, workers], [16, 0, 4, 0]);
});
