/** Trials of the admin API in a cluster with several homes. */
import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { idAt } from '../homes-load.ts';
import { balanced, configure } from '../homes-site.ts';
import type { Machine } from '../machine.ts';
import { call, command, expectClients } from '../operator.ts';
import { clientOf, type Site, until } from '../site.ts';
import type { Trials } from '../trial.ts';

const user = { username: 'anna', password: 'low tide' };
const passwordHash =
  '$argon2id$v=19$m=19456,t=2,p=1$BLQZ/78w1SZGln8s+pqgmQ$MYwUkVz/9E22+RTkGYCwUXqBR7E0bIJ892PSS/Pc4+I';

async function read(machine: Machine, path: string): Promise<ReturnType<typeof JSON.parse>> {
  return (await machine.get(`/api/v1${path}`, 60_000)).json();
}

async function expectOneLogin({ machines }: Site): Promise<void> {
  const login = await fetch(`http://${machines[1].host}:9090/api/v1/login`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(user),
  });
  const [cookie] = login.headers.get('set-cookie')!.split(';');
  for (const { host } of machines)
    equal((await fetch(`http://${host}:9090/api/v1/clients`, { headers: { cookie } })).status, 200);
}

/** One message goes to a client of each home. A scrape of every node must count it once. */
async function expectTotals({ machines }: Site): Promise<void> {
  const clients = await Promise.all(
    machines.map((machine, home) => clientOf(machine, { clientId: idAt('client', home, 3) })),
  );
  for (const client of clients) await client.subscribeAsync('news', { qos: 1 });
  const arrived = clients.map(client => new Promise(resolve => client.once('message', resolve)));
  await clients[1].publishAsync('news', 'x', { qos: 1 });
  await Promise.all(arrived);
  const expected = {
    clients: 3,
    subscriptions: 3,
    messages_received_total: 1,
    messages_sent_total: 3,
    home_shares: 1024,
    info: 3,
  };
  for (const [name, total] of Object.entries(expected)) {
    const [a, b, c] = await Promise.all(machines.map(machine => machine.metric(`godwit_${name}`)));
    equal(a + b + c, total, name);
  }
}

export const viewTrials: Trials = {
  async 'homes-one-view'(site) {
    const { machines } = site;
    configure(site, { homes: 3, rebalanceSeconds: 1, takeoverSeconds: 60 });
    const users = `users = [{ name = "anna", scopes = ["read"], passwordHash = "${passwordHash}" }]`;
    for (const machine of machines) machine.edit('godwit.toml', '[admin]', `$&\n${users}`);
    await site.start();
    const [first, second, third] = (await balanced(machines, 3)).map(
      ({ node }) => site.named(node)!,
    );
    const isComplete = async (): Promise<boolean> =>
      (await read(first, '/homes')).items.every(({ isUp }: { isUp: boolean }) => isUp);
    await until('all homes answer', isComplete);
    await expectOneLogin(site);
    await expectTotals(site);
    await expectClients(site, [1, 1, 1]);
    match(await command(third, 'ctl homes'), new RegExp(`^2 +up +${third.name} +341 `, 'm'));

    const undo = third.edit('godwit.toml', '[limits]', '$&\ninflightMax = -1');
    match((await read(second, '/config/check')).issues[0].place, /^home 2: /);
    match(await call(second, 'POST', '/config/reload'), /^200 .*"home 2: /);
    undo();

    third.node.signal('SIGSTOP');
    const { total, missingHomes } = await read(second, '/clients');
    deepEqual([total, missingHomes], [2, [2]]);
    const clientId = idAt('intruder', 2, 3);
    match(await command(second, `ctl ban clientId ${clientId}`), /no answer from home 2/);
    for (const machine of machines) machine.edit('godwit.toml', '[limits]', '$&\ninflightMax = 9');
    await call(second, 'POST', '/config/reload');
    third.node.signal('SIGCONT');
    await until('the frozen home has reloaded', async () => {
      deepEqual(await read(second, '/config/check'), { issues: [], changes: [] });
      return true;
    });
    await until('the frozen home has the ban', async () => {
      await rejects(clientOf(first, { clientId }), { code: 0x8a });
      return true;
    });

    for (const home of [0, 1, 2])
      for (const name of ['x', 'y', 'z']) await clientOf(second, { clientId: idAt(name, home, 3) });
    const clientsAtSecond = async (): Promise<number> =>
      (await read(first, '/drain')).items[machines.indexOf(second)].clients;
    match(await call(first, 'POST', '/cluster/spread'), /^200 /);
    await until('each home has spread its clients', async () => (await clientsAtSecond()) <= 6);
    match(await call(first, 'PUT', '/drain', { node: second.name }), /^200 /);
    await until('the node is drained', async () => (await clientsAtSecond()) === 0);
  },
};
