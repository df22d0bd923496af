import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { adminBench, json } from '../testing/admin-bench.ts';

const clientsIn = async (response: Response): Promise<string[]> =>
  (await json(response)).items.map(({ clientId }: { clientId: string }) => clientId);

test('refusals are found by whole client and topic, even if the broker has cut the text', async t => {
  const { broker, call } = await adminBench(t);
  const long = 'x'.repeat(300);
  broker.refusals.add('publish', 'other', { clientId: '' });
  const [entry] = broker.refusals.list();
  const refusals = [
    ['board', 'publish', 'lock/door'],
    ['board-2', 'subscribe', '$share/g/lock/+'],
    ['wordy', 'publish', `${long.slice(0, 256)}…`],
  ].map(([clientId, kind, topic]) => ({ ...entry, clientId, kind, topic }));
  t.mock.method(broker.refusals, 'list', () => refusals);
  for (const [query, expected] of [
    ['clientId=board', ['board']],
    ['topic=lock/door', ['board', 'board-2']],
    ['topic=lock/do', ['board-2']],
    ['topic=lock', []],
    [`topic=${long}`, ['wordy']],
  ] as const)
    deepEqual(await clientsIn(await call(`/api/v1/refused?${query}`)), expected, query);
});

test('departures are found by a whole identifier, or by a part in any case', async t => {
  const { call, client } = await adminBench(t);
  for (const clientId of ['board', 'board-2', 'board', 'board-2']) await client(clientId);
  deepEqual(await clientsIn(await call('/api/v1/departures?clientId=board')), ['board']);
  deepEqual(await clientsIn(await call('/api/v1/departures?find=D-')), ['board-2']);
});

test('a request for something that does not exist gets 404 with its name', async t => {
  const { call } = await adminBench(t);
  for (const [path, method = 'GET'] of [
    ['clients/bord'],
    ['clients/bord', 'DELETE'],
    ['retained/message?topic=bord'],
    ['users/bord'],
    ['groups/members?filter=$share/bord/a'],
  ]) {
    const response = await call(`/api/v1/${path}`, { method });
    equal(response.status, 404, path);
    match((await json(response)).detail, /bord/);
  }
});

test('the API shows a failing database and the time of the last backup', async t => {
  const { call, system } = await adminBench(t);
  Object.assign(system, {
    databaseFaults: () => ['sql app: no route'],
    storageFacts: () => ({ folder: 'd', damage: [], backup: { folder: 'b', verifiedAtMs: 1000 } }),
  });
  const { lastBackupAt } = await json(await call('/api/v1/status'));
  match(await (await call('/api/v1/alarms')).text(), /sql app: no route/);
  equal(lastBackupAt, '1970-01-01T00:00:01.000Z');
});

test('the time of the last backup is absent until it is known, and then says if there is none', async t => {
  const { call, system } = await adminBench(t);
  for (const [verifiedAtMs, status, metric] of [
    [undefined, undefined, undefined],
    [0, null, '0'],
    [2000, '1970-01-01T00:00:02.000Z', '2'],
  ] as const) {
    const facts = { folder: 'd', damage: [], backup: { folder: 'b', verifiedAtMs } };
    Object.assign(system, { storageFacts: () => facts });
    const metrics = await (await call('/metrics')).text();
    equal((await json(await call('/api/v1/status'))).lastBackupAt, status);
    equal(/^godwit_backup_verified_timestamp_seconds\S* (.*)/m.exec(metrics)?.[1], metric);
  }
});
