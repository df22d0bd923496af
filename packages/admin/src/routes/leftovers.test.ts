import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { adminBench, json } from '../testing/admin-bench.ts';
import { connectedPrograms } from './leftovers.ts';

test('an offline client with a random identifier is a leftover while its program is connected', async t => {
  const { broker, call, client } = await adminBench(t);
  const [earlier, ...missing] = ['mqttjs_00000001', 'nodered_0123456789abcdef', 'pump'];
  await client('mqttjs_00000002');
  await client('valve');
  const [{ connection }] = [...broker.inspector.scan({ isConnected: true })].filter(
    one => one !== null,
  );
  const records = [earlier, ...missing].map(clientId => ({
    clientId,
    username: null,
    sinceMs: null,
    reason: null,
    hasSession: true,
    address: connection!.remoteAddress,
  }));
  t.mock.method(
    broker.inspector,
    'offline',
    async ({ isWanted }: { isWanted(one: object): boolean }) => ({
      items: records.filter(isWanted),
      total: 0,
      isWhole: true,
    }),
  );
  for (const [query, expected] of [
    ['', [earlier, ...missing]],
    ['leftovers=true', [earlier]],
    ['leftovers=false', missing],
  ]) {
    const { items } = await json(await call(`/api/v1/offline-clients?${query}`));
    deepEqual(
      items.map(({ clientId }: { clientId: string }) => clientId),
      expected,
    );
  }
});

test('the search for programs pauses, and ends at 1,000 programs or 50,000 sessions', async t => {
  const { system } = await adminBench(t);
  const defer = t.mock.fn(system.clock.defer);
  const programsAmong = async (count: number, sessionsOfUser: number): Promise<number> => {
    const sessions = Array.from({ length: count }, (_, at) => ({
      clientId: 'mqttjs_00000001',
      connection: { username: `user${Math.floor(at / sessionsOfUser)}` },
    }));
    t.mock.method(system.broker.inspector, 'scan', () => sessions, { times: 1 });
    return (await connectedPrograms({ ...system, clock: { ...system.clock, defer } })).length;
  };
  equal(await programsAmong(1001, 1), 1000);
  equal(await programsAmong(50_001, 10_000), 5);
  equal(defer.mock.callCount(), 49);
});
