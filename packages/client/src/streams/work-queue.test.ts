import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { ReceivingClient } from '../testing/receiving-client.ts';
import { ScriptedNetwork } from '../testing/scripted-network.ts';
import { BadJobError, workQueue } from './work-queue.ts';

/** A worker whose broker answers nothing after SUBACK. */
async function silentBroker(t: TestContext, handle: () => unknown = () => {}) {
  const network = new ScriptedNetwork();
  const client = network.client(t);
  const starting = workQueue(client, 'jobs', handle);
  await network.clock.settle();
  const worker = await starting;
  const server = network.last;
  server.script = () => [];
  const sendJob = (packetId: number): void => {
    server.send({
      type: PacketType.publish,
      topic: 'jobs/a',
      payload: new Uint8Array(),
      qos: 1,
      dup: false,
      retain: false,
      packetId,
      properties: {
        userProperties: [
          ['queue', 'jobs'],
          ['offset', `${packetId}`],
          ['attempt', '1'],
        ],
      },
    });
  };
  return { clock: network.clock, client, server, worker, sendJob };
}

for (const method of ['stop', Symbol.asyncDispose] as const) {
  test(`${String(method)} waits only seconds for a silent broker`, async t => {
    const { clock, worker } = await silentBroker(t);
    const onEnd = t.mock.fn();
    void worker[method]().then(onEnd);
    await clock.advance(6000);
    assert.equal(onEnd.mock.callCount(), 1);
  });
}

test('stop lets a handler finish, and returns a job that a slow broker sends late', async t => {
  const running = Promise.withResolvers<void>();
  const { clock, server, worker, sendJob } = await silentBroker(t, () => running.promise);
  sendJob(1);
  await clock.settle();
  const onEnd = t.mock.fn();
  void worker.stop().then(onEnd);
  await clock.advance(20_000);
  assert.equal(onEnd.mock.callCount(), 0);
  running.resolve();
  await clock.advance(3000);
  assert.equal(onEnd.mock.callCount(), 1);
  sendJob(2);
  await clock.settle();
  const answers = server.got(PacketType.puback);
  assert.deepEqual(
    answers.map(({ packetId, properties }) => [packetId, properties?.userProperties]),
    [
      [1, undefined],
      [2, [['job', 'returned']]],
    ],
  );
});

test('the timeoutMs of stop replaces the default wait', async t => {
  const { clock, worker } = await silentBroker(t);
  const failed = assert.rejects(worker.stop({ timeoutMs: 10_000 }), { code: 'timeout' });
  await clock.advance(10_000);
  await failed;
});

test('a drain pauses a worker that fails to stop, and ends with its running job', async t => {
  const running = Promise.withResolvers<void>();
  const handle = t.mock.fn(() => running.promise);
  const { clock, client, server, sendJob } = await silentBroker(t, handle);
  t.mock.method(client, 'unsubscribe', () => Promise.reject(new Error('no UNSUBSCRIBE')));
  sendJob(1);
  await clock.settle();
  void client.close({ drain: true });
  await clock.settle();
  sendJob(2);
  await clock.settle();
  assert.equal(server.got(PacketType.disconnect).length, 0);
  running.resolve();
  await clock.settle();
  assert.equal(handle.mock.callCount(), 1);
  assert.deepEqual(
    server.got(PacketType.puback).map(({ packetId }) => packetId),
    [1],
  );
  assert.equal(server.got(PacketType.disconnect).length, 1);
});

test('a refusal carries a short, printable reason, and says whether the job is bad', async t => {
  for (const [error, verdicts] of [
    [new Error(`no\0\nmail${'!'.repeat(70_000)}`), []],
    [new BadJobError('no mail'), [['job', 'bad']]],
  ] as const) {
    const { clock, server, sendJob } = await silentBroker(t, () => Promise.reject(error));
    sendJob(1);
    await clock.settle();
    const [{ reasonCode, properties }] = server.got(PacketType.puback);
    assert.deepEqual([reasonCode, properties?.userProperties ?? []], [0x80, verdicts]);
    assert.match(properties!.reasonString!, /no mail!{0,500}$/);
  }
});

test('a worker sends signs of life only while a job runs', async t => {
  const running = Promise.withResolvers<void>();
  const { clock, server, sendJob } = await silentBroker(t, () => running.promise);
  sendJob(1);
  await clock.advance(10_000);
  running.resolve();
  await clock.advance(10_000);
  assert.equal(server.got(PacketType.pingreq).length, 2);
});

test('a worker whose onError throws leaves the queue, and reports that error', async t => {
  const client = new ReceivingClient(t);
  const error = new Error('no log');
  const fail = () => {
    throw error;
  };
  const { closed } = await client.settled(workQueue(client.mqtt, 'jobs', fail, { onError: fail }));
  await client.send('jobs/a', { properties: { userProperties: [['attempt', '1']] } });
  assert.equal(client.last.got(PacketType.unsubscribe).length, 1);
  assert.equal(await closed, error);
});
