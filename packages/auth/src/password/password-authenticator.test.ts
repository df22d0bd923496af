import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, suite, test } from 'node:test';
import type { AuthChallenge, AuthRequest } from '@godwit/broker';
import { Fixture } from '@godwit/testkit/fixture';
import { identityOf } from '../acl/identity.ts';
import { Gate } from '../chain/gate.ts';
import { login, request } from '../testing/requests.ts';
import { clientFinal, clientFirst } from '../testing/scram-client.ts';
import { argon2Hash } from './argon2-hash.ts';
import { PasswordAuthenticator } from './password-authenticator.ts';
import { scramHash } from './scram-hash.ts';

/** Counts the calls that pass the gate. */
class CountingGate extends Gate {
  passed = 0;

  override run<T>(work: () => Promise<T>, from: string): Promise<T> {
    this.passed += 1;
    return super.run(work, from);
  }
}

suite('PasswordAuthenticator', () => {
  const { folder } = new Fixture({ after });
  const file = join(folder, 'users');
  let gate: CountingGate;

  async function opened(text: string): Promise<PasswordAuthenticator> {
    await writeFile(file, text);
    gate = new CountingGate({ runningMax: 2, waitingMax: 10 });
    return PasswordAuthenticator.open(file, gate);
  }
  const cheap = { memoryKiB: 8, passes: 1 };
  const line = async (name: string, password: string): Promise<string> =>
    `${name}:${await argon2Hash(password, cheap)}\n`;

  test('right, wrong, unknown, nothing', async () => {
    const users = await opened(await line('ada', 'engine'));
    equal((await users.authenticate(login('ada', 'engine'))).verdict, 'allow');
    equal((await users.authenticate(login('ada', 'guess'))).verdict, 'deny');
    equal((await users.authenticate(login('eve', 'engine'))).verdict, 'ignore');
    equal(gate.passed, 3, 'an unknown name is checked as well');
    equal((await users.authenticate(request())).verdict, 'ignore');
    equal((await users.authenticate(request({ username: 'ada' }))).verdict, 'ignore');
    equal(gate.passed, 3);
  });

  test('a file that is read again takes effect; one that cannot be read changes nothing', async () => {
    const users = await opened(await line('ada', 'engine'));
    const allowed = await users.authenticate(login('ada', 'engine'));
    const holds = allowed.verdict === 'allow' ? allowed.stillHolds : undefined;
    equal(holds?.(), true);
    await writeFile(file, 'no user\n');
    await rejects(users.reload(), /users:1: expected name:hash/);
    equal((await users.authenticate(login('ada', 'engine'))).verdict, 'allow');
    await writeFile(file, await line('ada', 'new'));
    await users.reload();
    equal((await users.authenticate(login('ada', 'new'))).verdict, 'allow');
    equal(holds?.(), false, 'the password that let it in is no more');
  });

  test('a file without users lets nobody in', async () => {
    const users = await opened('# nobody yet\n');
    equal((await users.authenticate(login('ada', 'engine'))).verdict, 'ignore');
  });

  test('SCRAM for users whose line is of that kind', async () => {
    const hash = await scramHash('engine', { hash: 'SHA-256', iterations: 4096 });
    const users = await opened(`ada:${hash}\n`);
    equal((await users.authenticate(login('ada', 'engine'))).verdict, 'allow');
    deepEqual(
      users.authMethods.map(({ name }) => name),
      ['SCRAM-SHA-256', 'SCRAM-SHA-512'],
    );
    const asked: AuthRequest = { ...request(), isReauthentication: false };
    const exchange = users.authMethods[0].begin(asked);
    const first = clientFirst('ada', 'abc');
    const challenge = await exchange.next(Buffer.from(first));
    equal(challenge.reasonCode, 0x18);
    const { data } = challenge as { data: Uint8Array };
    const { message } = clientFinal('sha256', 'engine', first, Buffer.from(data).toString());
    const success = await exchange.next(Buffer.from(message));
    equal(success.reasonCode, 0);
    const identity = identityOf({ ...asked, ...success } as AuthRequest);
    equal(identity?.stillHolds(), true);
    await writeFile(file, '');
    await users.reload();
    equal(identity?.stillHolds(), false);
  });

  test('SCRAM does not tell who exists by what changes with a restart', async () => {
    const hash = await scramHash('engine', { hash: 'SHA-256', iterations: 4096 });
    const challenge = async (name: string): Promise<string | undefined> => {
      const [method] = (await opened(`ada:${hash}\n`)).authMethods;
      const exchange = method.begin({ ...request(), isReauthentication: false });
      const { data } = (await exchange.next(Buffer.from(clientFirst(name, 'n')))) as AuthChallenge;
      return /,s=.*/.exec(Buffer.from(data ?? []).toString())?.[0];
    };
    for (const name of ['ada', 'eve']) {
      const first = await challenge(name);
      match(first ?? '', /^,s=[^,]{24},i=4096$/);
      equal(await challenge(name), first, name);
    }
  });
});
