import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { answering, ScriptedNetwork } from './testing/scripted-network.ts';
import { accepting, meet } from './testing/scripted-server.ts';

test('a large payload may be reused once its publish was aborted', async t => {
  const { client, server, clock } = await meet(t, {}, accepting());
  const payload = new Uint8Array(20_000).fill(1);
  const stop = new AbortController();
  const published = client.publish('a', payload, { qos: 1, signal: stop.signal });
  stop.abort();
  await assert.rejects(published, { code: 'aborted' });
  payload.fill(2);
  await clock.settle();
  assert.deepEqual(new Set(server.got(PacketType.publish)[0].payload), new Set([1]));
});

test('a payload that is reused after a timeout is resent unchanged', async t => {
  const network = new ScriptedNetwork();
  network.script = answering();
  const client = network.client(t, { session: { expiryMs: 60_000 } });
  await network.clock.settle();
  const payload = Uint8Array.of(1);
  const correlationData = Uint8Array.of(1);
  const published = client.publish('a', payload, { qos: 1, correlationData, timeoutMs: 10 });
  const timedOut = assert.rejects(published, { code: 'timeout', delivered: 'maybe' });
  await network.clock.advance(10);
  await timedOut;
  payload.fill(2);
  correlationData.fill(2);
  network.script = answering({ sessionPresent: true });
  await network.drop();
  await network.clock.advance(1_000);
  const [resent] = network.last.got(PacketType.publish);
  assert.equal(resent.dup, true);
  assert.deepEqual([...resent.payload, ...resent.properties!.correlationData!], [1, 1]);
});
