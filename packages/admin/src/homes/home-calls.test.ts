import { equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import type { Mesh } from '@godwit/broker';
import { systemClock } from '@godwit/runtime';
import { HomeCalls, NoAnswer } from './home-calls.ts';
import { HomeNetwork } from './home-network.ts';

test('a silent home costs one timeout, and is used again once it answers a ping', async () => {
  let nowMs = 0;
  const asked: PromiseWithResolvers<Uint8Array>[] = [];
  const ask = (): Promise<Uint8Array> => asked[asked.push(Promise.withResolvers()) - 1].promise;
  const network = new HomeNetwork({ self: '0', serve() {}, ask } as unknown as Mesh);
  const read = new HomeCalls(network, { ...systemClock, monotonicMs: () => nowMs }).define(
    'read',
    () => 0,
  );
  const first = read(1, null);
  nowMs = 5_000;
  asked[0].reject(new Error('timed out'));
  await rejects(first, NoAnswer);
  for (const _ of [1, 2, 3]) await rejects(read(1, null), NoAnswer);
  equal(asked.length, 2);
  asked[1].resolve(Buffer.from('{}'));
  await asked[1].promise;
  const again = read(1, null);
  asked[2].resolve(Buffer.from('{"value":7}'));
  equal(await again, 7);
});
