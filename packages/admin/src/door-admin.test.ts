import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '@godwit/runtime';
import { Fixture } from '@godwit/testkit/fixture';
import { listenTcp } from '@godwit/transport/node';
import type { ClusterStatus } from './cluster-view.ts';
import { DoorAdmin } from './door-admin.ts';

test('a node without a home signs a user in, and shows that user the status', async t => {
  const fixture = new Fixture(t);
  const status = { problems: ['node a is down'] } as unknown as ClusterStatus;
  const door = new DoorAdmin({
    tokens: [],
    users: [{ name: 'ada', scopes: ['read'], check: async password => password === 'secret' }],
    requestsPerSecondMax: 100,
    clock: systemClock,
    cluster: { status: () => status, stats: () => ({}) },
    isReady: () => false,
    isDraining: () => false,
  });
  const listener = fixture.own(
    await listenTcp({ host: '127.0.0.1', port: 0 }, stream => door.accept(stream, listener.port)),
  );
  fixture.own(door);
  const api = `http://${listener.address}/api/v1`;
  const signIn = (password: unknown): Promise<Response> =>
    fetch(`${api}/login`, { method: 'POST', body: JSON.stringify({ username: 'ada', password }) });
  equal((await fetch(`${api}/cluster`)).status, 401);
  deepEqual([(await signIn('wrong')).status, (await signIn(7)).status], [401, 400]);
  const [cookie] = (await signIn('secret')).headers.get('set-cookie')!.split(';');
  deepEqual(await (await fetch(`${api}/cluster`, { headers: { cookie } })).json(), status);
  equal((await fetch(`${api}/clients`, { headers: { cookie } })).status, 503);
});
