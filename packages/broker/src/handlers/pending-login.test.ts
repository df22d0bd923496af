import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType, ReasonCode } from '@godwit/protocol';
import type { ConnectAttempt } from '../hooks/hook-types.ts';
import { testBroker } from '../testing/test-broker.ts';

/** A broker at which every login waits until the test gives it its turn. */
function queueing(limits = {}) {
  const logins: (ConnectAttempt & { accept(): void })[] = [];
  const authenticate = (_: unknown, attempt?: ConnectAttempt) =>
    new Promise<true>(resolve => {
      attempt!.onWait!();
      logins.push({ ...attempt!, accept: () => resolve(true) });
    });
  const bench = testBroker({ limits, hooks: { authenticate } });
  const dial = async (password = new Uint8Array()) => {
    const client = bench.client();
    await client.connect({ clientId: `c${logins.length}`, password }).catch(() => {});
    return client;
  };
  return { ...bench, logins, dial };
}

test('a login waits for an hour, and then its check has the full time', async () => {
  const { clock, logins, dial } = queueing({ hookTimeoutMs: 10_000 });
  const client = await dial();
  await clock.advance(3_599_000);
  logins[0].onStart!();
  await clock.advance(9000);
  logins[0].accept();
  await client.expect({ type: PacketType.connack, reasonCode: 0 });
});

test('a login by an authentication method waits for an hour too', async () => {
  const step = Promise.withResolvers<{ reasonCode: 0; username: string }>();
  const next = (_: unknown, attempt?: ConnectAttempt) => {
    attempt?.onWait?.();
    return step.promise;
  };
  const bench = testBroker({ hooks: { authMethods: [{ name: 'M', begin: () => ({ next }) }] } });
  const client = bench.client();
  await client.connect({ properties: { authenticationMethod: 'M' } }).catch(() => {});
  await bench.clock.advance(3_599_000);
  step.resolve({ reasonCode: 0, username: 'meter' });
  await client.expect({ type: PacketType.connack, reasonCode: 0 });
});

for (const [limits, counts] of [
  [{ hookTimeoutMs: 2000 }, [1, 0]],
  [{ connectTimeoutMs: 2000 }, [0, 1]],
]) {
  test(`${Object.keys(limits)[0]} ends a check that hangs after its wait`, async () => {
    const { broker, clock, logins, dial } = queueing(limits);
    await dial();
    await clock.advance(61_000);
    logins[0].onStart!();
    await clock.advance(4000);
    deepEqual([broker.metrics.hookTimeouts, broker.metrics.connectTimeouts], counts);
  });
}

test('a client that gives up is listed, and leaves no timer and no timeout', async () => {
  const { broker, clock, logins, dial } = queueing();
  const timers = clock.timerCount;
  (await dial()).stream.end();
  await clock.advance(60_000);
  ok(logins[0].isAbandoned());
  match(broker.refusals.list()[0].detail, /gave up while its login waited/);
  deepEqual([broker.metrics.hookTimeouts, clock.timerCount], [0, timers]);
});

test('a client that has sent packets behind its CONNECT is noticed when it gives up', async () => {
  const { clock, logins, dial } = queueing();
  const [staying, leaving] = [await dial(), await dial()];
  for (const _ of [1, 2]) {
    for (const client of [staying, leaving]) client.send({ type: PacketType.pingreq });
    await clock.advance(30_000);
  }
  leaving.stream.end();
  await clock.settle();
  ok(logins[1].isAbandoned());
  logins[0].accept();
  for (const type of [PacketType.connack, PacketType.pingresp, PacketType.pingresp])
    await staying.expect(type);
});

test('the oldest waiting login is closed when all take an eighth of the memory', async () => {
  const { broker, logins, dial } = queueing({ memoryBudgetBytes: 128 * 1024 ** 2 });
  const large = () => dial(new Uint8Array(60_000));
  const accepted = await large();
  logins[0].accept();
  await accepted.expect({ type: PacketType.connack, reasonCode: 0 });
  const oldest = await large();
  (await large()).stream.end();
  for (let n = 0; n < 130; n += 1) await large();
  equal(broker.metrics.connectsCut, 0);
  await large();
  await oldest.expectClosed();
  equal(broker.metrics.connectsCut, 1);
  match(broker.refusals.list()[0].detail, /too much memory/);
});

test('packets behind a waiting CONNECT are read only after the connect timeout, and within a bound', async () => {
  const { clock, dial } = queueing();
  const { stream } = await dial();
  const send = async (count: number) => {
    for (let n = 0; n < count; n += 1) {
      stream.write(Buffer.alloc(16_384, Buffer.of(0xc0, 0)));
      await clock.settle();
    }
    return stream.bufferedBytes;
  };
  ok((await send(2)) > 0);
  await clock.advance(30_000);
  equal(await send(0), 0);
  ok((await send(100)) > 0);
});

test('a wait that a hook reports after its answer does not stop the connect timeout', async () => {
  const attempts: (ConnectAttempt | undefined)[] = [];
  const { broker, clock, client } = testBroker({
    limits: { connectTimeoutMs: 2000, hookTimeoutMs: 60_000 },
    hooks: {
      authenticate: async (_, attempt) => attempts.push(attempt) > 0,
      isStillWelcome: () => new Promise(() => {}),
    },
  });
  await client()
    .connect()
    .catch(() => {});
  attempts[0]!.onWait!();
  await clock.advance(4000);
  equal(broker.metrics.connectTimeouts, 1);
});

test('packets behind a waiting CONNECT count as memory of its login', async () => {
  const { broker, settle, dial } = queueing({ memoryBudgetBytes: 128 * 1024 ** 2 });
  const early = Buffer.alloc(60_000, Buffer.of(0xc0, 0));
  for (let n = 0; n < 140; n += 1) (await dial()).stream.write(early);
  await settle();
  ok(broker.metrics.connectsCut > 0);
});

test("a method's challenge ends the wait, so a silent client times out", async () => {
  const next = async (_: unknown, attempt?: ConnectAttempt) => {
    attempt!.onWait!();
    return { reasonCode: ReasonCode.continueAuthentication };
  };
  const { broker, clock, client } = testBroker({
    limits: { connectTimeoutMs: 2000 },
    hooks: { authMethods: [{ name: 'M', begin: () => ({ next }) }] },
  });
  await client()
    .connect({ properties: { authenticationMethod: 'M' } })
    .catch(() => {});
  await clock.advance(4000);
  equal(broker.metrics.connectTimeouts, 1);
});
