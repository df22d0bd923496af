/** Setup's first login, on a broker that is too busy to check it. */
import { equal, rejects } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Broker } from '@godwit/broker';
import { ReasonCode } from '@godwit/protocol';
import { VirtualClock } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { freePort } from '@godwit/testkit/free-port';
import { listenTcp } from '@godwit/transport/node';
import { proveLogin } from './prove.ts';

const login = { username: 'ada', password: 'secret' };

/** Starts a broker whose answer to each login comes from `decide`. Resolves with its URL. */
async function serve(
  t: TestContext,
  unavailablePolicy: 'refuse' | 'close',
  decide: (username: string | undefined, clientId: string) => 'accept' | 'refuse' | 'busy',
): Promise<string> {
  const fixture = new Fixture(t);
  const answers = {
    accept: true,
    refuse: false,
    busy: { reasonCode: ReasonCode.serverUnavailable },
  };
  const broker = fixture.own(
    new Broker({
      unavailablePolicy,
      limits: { loopDelayMaxMs: 0 },
      hooks: { authenticate: ({ username, clientId }) => answers[decide(username, clientId)] },
    }),
  );
  const place = { host: '127.0.0.1', port: 0 };
  return `mqtt://${fixture.own(await listenTcp(place, one => broker.accept(one))).address}`;
}

for (const policy of ['close', 'refuse'] as const) {
  test(`a login that a busy broker answers with ${policy} is tried again`, async t => {
    let logins = 0;
    const url = await serve(t, policy, name =>
      ++logins === 1 ? 'busy' : name ? 'accept' : 'refuse',
    );
    await proveLogin(url, login);
    equal(logins, 3);
  });

  test(`a broker that stays busy and answers with ${policy} is named as the cause`, async t => {
    const clock = new VirtualClock();
    let logins = 0;
    t.mock.method(clock, 'monotonicMs', () => logins * 60_000);
    const url = await serve(t, policy, () => {
      logins += 1;
      return 'busy';
    });
    await rejects(
      proveLogin(url, login, clock),
      /too busy to check a login for 120 s; run setup again/,
    );
    equal(logins, 2);
  });
}

test('a busy answer does not count as the refusal of a client without a password', async t => {
  let logins = 0;
  const url = await serve(t, 'refuse', () => (++logins === 2 ? 'busy' : 'accept'));
  await rejects(proveLogin(url, login), /accepted a client without a password/);
});

test('the client without a password says that it comes from setup', async t => {
  let lastClientId = '';
  const url = await serve(t, 'refuse', (name, clientId) => {
    lastClientId = clientId;
    return name ? 'accept' : 'refuse';
  });
  await proveLogin(url, login);
  equal(lastClientId, 'godwit-setup-check');
});

test('a wrong password and a closed port fail at once', async t => {
  await rejects(proveLogin(await serve(t, 'close', () => 'refuse'), login), {
    code: 'connect-refused',
  });
  await rejects(proveLogin(`mqtt://127.0.0.1:${await freePort()}`, login), {
    code: 'connect-failed',
  });
});
