import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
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
