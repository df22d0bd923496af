import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import { argon2Hash } from '@godwit/auth';
import { PacketType, ReasonCode } from '@godwit/protocol';
import { systemClock } from '@godwit/runtime';
import { RawClient } from '@godwit/testkit';
import { connectTcp } from '@godwit/transport/node';
import {
  type AuthenticatorConfig,
  type Config,
  defaultConfig,
  defaultListener,
} from '../config/config.ts';
import { Server } from '../server.ts';

const { success, badUserNameOrPassword, notAuthorized } = ReasonCode;

suite('a running server takes over authenticators', () => {
  let folder = '';
  let server: Server;
  const base: Config = {
    ...defaultConfig,
    listeners: [{ ...defaultListener, port: 0 }],
    log: { level: 'silent', format: 'json' },
  };
  const usersOf = (file: string): AuthenticatorConfig => {
    return { type: 'password', onError: 'refuse', file: join(folder, file) };
  };
  const change = (...authenticators: AuthenticatorConfig[]): Promise<readonly string[]> =>
    server.apply({ ...base, authenticators });

  async function connect(username: string): Promise<[RawClient, number]> {
    const { hostname: host, port } = new URL(server.urls[0]);
    const stream = await connectTcp({ host, port: Number(port) });
    const client = new RawClient(stream, { clock: systemClock });
    const asked = { clientId: username, username, password: Buffer.from('x') };
    return [client, (await client.connect(asked)).reasonCode];
  }

  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'godwit-authenticators-'));
    const hash = await argon2Hash('x', { memoryKiB: 8, passes: 1 });
    for (const name of ['ada', 'ben']) await writeFile(join(folder, name), `${name}:${hash}\n`);
    server = await Server.start({ ...base, authenticators: [usersOf('ada')] }, { write: () => {} });
  });
  after(async () => {
    await server.close();
    await rm(folder, { recursive: true });
  });

  test('whom one let in that is still there stays, and its file counts as before', async () => {
    const [ada] = await connect('ada');
    equal((await connect('ben'))[1], badUserNameOrPassword);
    deepEqual(await change(usersOf('ben'), { ...usersOf('ada'), onError: 'next' }), []);
    equal((await connect('ben'))[1], success);
    ada.send({ type: PacketType.pingreq });
    await ada.expect(PacketType.pingresp);

    const users = server.config.authenticators[1].file!;
    await writeFile(users, '');
    await server.reload();
    await ada.expect({ type: PacketType.disconnect, reasonCode: notAuthorized });
  });

  test('one that cannot be used changes nothing', async () => {
    const [ben] = await connect('ben');
    await rejects(change(usersOf('nobody')), /^ConfigError: authenticators: .*nobody/);
    await rejects(change({ type: 'store', onError: 'refuse' }), /storage.dataDir/);
    match(server.config.authenticators[0].file!, /ben$/);
    ben.send({ type: PacketType.pingreq });
    await ben.expect(PacketType.pingresp);
    equal((await connect('ada'))[1], badUserNameOrPassword);
  });

  test('whom one let in that is gone has to prove who it is again', async () => {
    const [ben] = await connect('ben');
    await change(usersOf('ada'));
    await ben.expect({ type: PacketType.disconnect, reasonCode: notAuthorized });
    equal((await connect('ben'))[1], badUserNameOrPassword);
  });
});
