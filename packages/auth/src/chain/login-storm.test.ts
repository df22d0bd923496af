import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '@godwit/testkit';
import { request } from '../testing/requests.ts';
import type { Authenticator } from './authenticator.ts';
import { AuthenticatorChain } from './authenticator-chain.ts';
import { Gate } from './gate.ts';

const clients = 200;
const checkMs = 30;

for (const patienceMs of [60_000, 500]) {
  test(`clients that wait ${patienceMs} ms and retry get in as fast as checks run`, async () => {
    const clock = new VirtualClock();
    const pause = (ms: number): Promise<void> => new Promise(done => void clock.after(ms, done));
    const gate = new Gate({ runningMax: 1, waitingMax: 150, waitMs: 1000, clock });
    let [checks, admitted] = [0, 0];
    const authenticator: Authenticator = {
      name: 'slow',
      async authenticate({ remoteAddress }, attempt) {
        await gate.run(() => pause(checkMs), remoteAddress, attempt);
        checks += 1;
        return { verdict: 'allow' };
      },
    };
    const chain = new AuthenticatorChain({
      links: [{ authenticator }],
      allowsAnonymous: () => false,
      timeoutMs: 1000,
      clock,
    });
    const connect = async (id: number): Promise<void> => {
      await pause(1 + ((id * 37) % 400));
      const untilMs = clock.monotonicMs() + patienceMs;
      const isAbandoned = (): boolean => clock.monotonicMs() >= untilMs;
      const { steps } = await chain.decide(request({ remoteAddress: `${id}` }), { isAbandoned });
      if (steps[0].verdict === 'allow' && !isAbandoned()) admitted += 1;
      else await connect(id);
    };
    for (let id = 0; id < clients; id += 1) void connect(id);
    await clock.advance(clients * checkMs * 1.3);
    equal(admitted, clients);
    ok(checks <= clients * 1.25, `${checks} checks`);
  });
}
