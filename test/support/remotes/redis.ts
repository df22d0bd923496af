/** A real Redis server, inspected with redis-cli. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePort } from '@godwit/testkit/free-port';
import { createClient } from '@redis/client';
import { startOwned } from '../start-owned.ts';
import { makeCertificate } from './certificate.ts';
import { ServerProcess } from './server-process.ts';
import {
  type BarredPlace,
  keyCount,
  lacks,
  password,
  type RemoteUnderTest,
  range,
} from './test-remote.ts';

export type Redis = Awaited<ReturnType<typeof startRedis>>;

export const redisUnderTest: RemoteUnderTest = {
  name: 'redis',
  keepsPositions: true,
  server: true,
  source: true,
  barredPlaces: true,
  // Redis takes every payload, but the key with this suffix has another type.
  refused: { payload: 'misplaced', placeSuffix: ':text' },
  doubtful: {
    lacks: 'the script names each key that it refuses; other errors, as OOM, hold for all keys',
  },
  unanswered: lacks.ownAnswer,
  start: startRedis,
};

export function startRedis(more: Record<string, string | number> = {}) {
  return startOwned(async fixture => {
    const [folder, port, tlsPort] = [fixture.folder, await freePort(), await freePort()];
    const certificate = makeCertificate(folder);
    const cli = async (...args: string[]) => {
      const options = ['-p', `${port}`, '-a', password, '--json'];
      const { stdout } = await promisify(execFile)('redis-cli', [...options, ...args], {
        maxBuffer: 2 ** 28,
      });
      return JSON.parse(stdout);
    };
    const settings = {
      bind: '127.0.0.1',
      port,
      dir: folder,
      unixsocket: join(folder, 'socket'),
      requirepass: password,
      appendonly: 'yes',
      appendfsync: 'no',
      'tls-port': tlsPort,
      'tls-cert-file': certificate.certFile,
      'tls-key-file': certificate.keyFile,
      'tls-auth-clients': 'no',
      ...more,
    };
    const args = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, `${value}`]);
    const server = await new ServerProcess(fixture, ['redis-server', ...args], async () =>
      assert.equal(await cli('PING'), 'PONG'),
    ).start();
    const addAll = "for _, p in ipairs(ARGV) do redis.call('XADD', KEYS[1], '*', 'payload', p) end";
    return {
      url: `redis://127.0.0.1:${port}`,
      tlsUrl: `rediss://127.0.0.1:${tlsPort}`,
      socket: settings.unixsocket,
      port,
      password,
      certificate,
      server,
      cli,
      async target(name: string) {
        await cli('SET', `${name}:text`, 'text');
        const stored = async (): Promise<string[]> =>
          (await cli('XRANGE', name, '-', '+')).map(([, fields]: string[][]) => fields[3]);
        return { place: `stream/${name}`, stored };
      },
      barredPlaces: () => barredPlaces(cli, port),
      source: async (name: string) => ({
        place: `stream/${name}`,
        send: (payloads: string[]) => cli('EVAL', addAll, '1', name, ...payloads),
      }),
    };
  });
}

async function barredPlaces(
  cli: (...args: string[]) => Promise<string[]>,
  port: number,
): Promise<BarredPlace[]> {
  const allowed = range(0, keyCount - 1).filter(n => n !== 7);
  const rights = allowed.flatMap(n => [`~acl:site/${n}`, `&site/${n}`]);
  await cli('ACL', 'SETUSER', 'limited', 'on', `>${password}`, '+@all', '~{*', ...rights);
  await cli('SET', 'type:site/7', 'text');
  const entries = (prefix: string) => async (): Promise<string[]> => {
    const script = `local all = {} for _, key in ipairs(KEYS) do
      for _, entry in ipairs(redis.call('XRANGE', key, '-', '+')) do all[#all + 1] = entry[2][4] end end return all`;
    return await cli(
      'EVAL',
      script,
      `${allowed.length}`,
      ...allowed.map(n => `${prefix}:site/${n}`),
    );
  };
  const heard: string[] = [];
  const socket = { host: '127.0.0.1', port, reconnectStrategy: false as const };
  const listener = await createClient({ RESP: 2, socket, password })
    .on('error', () => {})
    .connect();
  await listener.pSubscribe('site/*', payload => heard.push(payload));
  listener.unref();
  return [
    {
      place: 'stream/type:{topic}',
      reason: /^WRONGTYPE: the key holds a string, not a stream$/,
      stored: entries('type'),
    },
    {
      place: 'stream/acl:{topic}',
      reason: /^NOPERM.* key/,
      username: 'limited',
      stored: entries('acl'),
    },
    {
      place: 'channel/{topic}',
      reason: /^NOPERM.* channel/,
      username: 'limited',
      stored: async () => heard,
    },
  ];
}

/** A sentinel without a password, which knows the server at `primaryPort` as `my.main`. */
export function startSentinel(primaryPort: number) {
  return startOwned(async fixture => {
    const [folder, port] = [fixture.folder, await freePort()];
    const file = join(folder, 'sentinel.conf');
    writeFileSync(
      file,
      `bind 127.0.0.1\nport ${port}\nsentinel monitor my.main 127.0.0.1 ${primaryPort} 1\nsentinel auth-pass my.main ${password}\n`,
    );
    const cli = async (...args: string[]): Promise<string> =>
      (await promisify(execFile)('redis-cli', ['-p', `${port}`, ...args])).stdout.trim();
    const server = await new ServerProcess(
      fixture,
      ['redis-server', file, '--sentinel'],
      () => cli('PING'),
      {
        cwd: folder,
      },
    ).start();
    return { port, cli, server };
  });
}
