import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '@godwit/testkit';
import { encodeMessage } from '../../message/encode-message.ts';
import { SteadyClock } from '../../time/steady-clock.ts';
import { PeerQueue } from './peer-queue.ts';

test('a message in memory is as old as its wait in the queue', async () => {
  const clock = new VirtualClock();
  const context = {
    clock: new SteadyClock(clock),
    memory: { bufferBytesMax: 1e6 },
    flusher: new Set(),
  };
  const queue = new PeerQueue(context as never, null, 1e6, () => {});
  queue.add(
    encodeMessage({ topic: 't', payload: Buffer.alloc(1), qos: 1, retain: false }, 'pub'),
    null,
    false,
  );
  await clock.advance(700);
  const agesMs: number[] = [];
  queue.resume({ sendForwarded: ({ ageMs }) => agesMs.push(ageMs), flush() {} });
  queue.flush();
  assert.deepEqual(agesMs, [700]);
});
