import { equal, rejects } from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { systemClock } from '@godwit/runtime';
import { Fixture } from '@godwit/testkit/fixture';
import { Command } from 'commander';
import { readRemembered, remember } from '../ctl/admin-access.ts';
import { AdminClient } from '../ctl/admin-client.ts';
import { setHomes } from './set-homes.ts';
import { statusAt } from './show-status.ts';

const url = 'http://127.0.0.1:1';
const twoHomes = new Command().argument('<count>', '', Number).parse(['2'], { from: 'user' });

/** Stands in for the API of a home that restarts after a change, which ends its logins. */
function restartingHome(t: TestContext, password = 'secret') {
  const home = {
    password,
    cookie: 'login=0',
    logins: 0,
    requestsToFail: 0,
    onOutput(_text: string) {},
  };
  process.env.XDG_CONFIG_HOME = new Fixture(t).folder;
  process.env.GODWIT_ADMIN_PASSWORD = password;
  t.mock.method(systemClock, 'after', (_ms: number, run: () => void) => systemClock.defer(run));
  t.mock.method(process.stderr, 'write', (text: string) => home.onOutput(text));
  t.mock.method(globalThis, 'fetch', async (target: URL, init: RequestInit) => {
    if (home.requestsToFail-- > 0) return Response.json({ detail: 'no home' }, { status: 503 });
    const refusal = Response.json({ detail: 'refused' }, { status: 401 });
    if (target.pathname.endsWith('/login')) {
      home.logins += 1;
      if (JSON.parse(init.body as string).password !== home.password) return refusal;
      home.cookie = `login=${home.logins}`;
      return Response.json({}, { headers: { 'set-cookie': home.cookie } });
    }
    if (new Headers(init.headers).get('cookie') !== home.cookie) return refusal;
    if (init.method === 'PUT') Object.assign(home, { cookie: '', requestsToFail: 5 });
    return Response.json({ homes: [{ state: 'serving' }, { state: 'serving' }] });
  });
  return home;
}

test('the command signs in again after the restart, and does not ask for the password twice', async t => {
  const home = restartingHome(t);
  const api = await AdminClient.open({ url, user: 'ada' });
  process.env.GODWIT_ADMIN_PASSWORD = 'another';
  equal(await setHomes(api, twoHomes), 'the cluster has 2 homes');
  equal(home.logins, 2);
});

test('a remembered login is renewed and remembered', async t => {
  restartingHome(t);
  remember({ url, user: 'ada', cookie: 'login=0' });
  equal(await setHomes(await AdminClient.open({}), twoHomes), 'the cluster has 2 homes');
  equal(readRemembered()?.cookie, 'login=1');
});

test('a mistyped password is asked for again, and the right one is kept', async t => {
  const home = restartingHome(t);
  delete process.env.GODWIT_ADMIN_PASSWORD;
  const terminal = Object.assign(new PassThrough(), { isTTY: true });
  const answers = ['secert', 'secret'];
  t.mock.getter(process, 'stdin', () => terminal);
  home.onOutput = text => {
    if (text === 'Password: ') queueMicrotask(() => terminal.write(`${answers.shift()}\n`));
  };
  remember({ url, user: 'ada', cookie: 'login=0' });
  const api = await AdminClient.open({});
  equal(await setHomes(api, twoHomes), 'the cluster has 2 homes');
  equal(await setHomes(api, twoHomes), 'the cluster has 2 homes');
  equal(home.logins, 3);
});

test('without a password, the command says that the change goes on', async t => {
  restartingHome(t, '');
  remember({ url, user: 'ada', cookie: 'login=0' });
  await rejects(setHomes(await AdminClient.open({}), twoHomes), /changing to 2 homes, but.*401/);
});

test('a password that has become wrong is tried only three times', async t => {
  const home = restartingHome(t);
  const api = await AdminClient.open({ url, user: 'ada' });
  Object.assign(home, { password: 'changed', logins: 0 });
  await rejects(setHomes(api, twoHomes), /changing to 2 homes, but.*401/);
  equal(home.logins, 3);
});

test('reading the status outlasts a login, and a failed logout is no error', async t => {
  const home = restartingHome(t);
  const api = await AdminClient.open({ url, user: 'ada' });
  home.cookie = '';
  equal((await statusAt(api)).homes?.length, 2);
  home.requestsToFail = 1;
  await api.close();
  equal(home.requestsToFail, 0);
});
