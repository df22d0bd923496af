import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import type { Mesh } from '@godwit/broker';
import { systemClock } from '@godwit/runtime';
import { VirtualClock } from '@godwit/testkit';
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

for (const [home, workMs, freezesAtMs, expected] of [
  ['works for 20 s', 20_000, 100_000, [7, 20_000]],
  ['is frozen', 20_000, 0, [503, 5_000]],
  ['freezes meanwhile', 20_000, 10_000, [503, 15_000]],
  ['works for too long', 70_000, 100_000, [503, 60_000]],
] as const) {
  test(`a long call to a home that ${home}`, async () => {
    const clock = new VirtualClock();
    const startMs = clock.monotonicMs();
    const passedMs = (): number => clock.monotonicMs() - startMs;
    const ask: Mesh['ask'] = (_home, _service, request, timeoutMs) =>
      new Promise((resolve, reject) => {
        const answer = () => passedMs() < freezesAtMs && resolve(Buffer.from('{"value":7}'));
        if (`${request}`.includes('ping')) answer();
        else clock.after(workMs, answer);
        clock.after(timeoutMs!, () => reject(new Error('timed out')));
      });
    const network = new HomeNetwork({ self: '0', serve() {}, ask } as unknown as Mesh);
    const read = new HomeCalls(network, clock).define(
      'read',
      () => 0,
      () => true,
    );
    const result = read(1, null)
      .catch(error => error.status)
      .then(value => [value, passedMs()]);
    await clock.advance(100_000);
    deepEqual(await result, expected);
  });
}
