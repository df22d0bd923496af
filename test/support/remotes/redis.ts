/** A real Redis server, inspected with redis-cli. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { makeCertificate } from './certificate.ts';
import { ServerProcess, scratchFolder, stablePort } from './server-process.ts';
import { password, type RemoteUnderTest } from './test-remote.ts';

export type Redis = Awaited<ReturnType<typeof startRedis>>;

export const redisUnderTest: RemoteUnderTest = {
  name: 'redis',
  keepsPositions: true,
  hasServer: true,
  hasSource: true,
  start: startRedis,
};

export async function startRedis() {
  const [folder, port, tlsPort] = [scratchFolder(), await stablePort(), await stablePort()];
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
    requirepass: password,
    appendonly: 'yes',
    appendfsync: 'no',
    'tls-port': tlsPort,
    'tls-cert-file': certificate.certFile,
    'tls-key-file': certificate.keyFile,
    'tls-auth-clients': 'no',
  };
  const args = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, `${value}`]);
  const server = await new ServerProcess(['redis-server', ...args], async () =>
    assert.equal(await cli('PING'), 'PONG'),
  ).start();
  const addAll = "for _, p in ipairs(ARGV) do redis.call('XADD', KEYS[1], '*', 'payload', p) end";
  return {
    url: `redis://127.0.0.1:${port}`,
    tlsUrl: `rediss://127.0.0.1:${tlsPort}`,
    port,
    password,
    certificate,
    server,
    cli,
    target: async (name: string) => ({
      place: `stream/${name}`,
      stored: async (): Promise<string[]> =>
        (await cli('XRANGE', name, '-', '+')).map(([, fields]: string[][]) => fields[3]),
    }),
    source: async (name: string) => ({
      place: `stream/${name}`,
      send: (payloads: string[]) => cli('EVAL', addAll, '1', name, ...payloads),
    }),
    close: () => server.kill(),
  };
}

/** A sentinel without a password, which knows the server at `primaryPort` as `my.main`. */
export async function startSentinel(primaryPort: number) {
  const [folder, port] = [scratchFolder(), await stablePort()];
  const file = join(folder, 'sentinel.conf');
  writeFileSync(
    file,
    `bind 127.0.0.1\nport ${port}\nsentinel monitor my.main 127.0.0.1 ${primaryPort} 1\nsentinel auth-pass my.main ${password}\n`,
  );
  const cli = async (...args: string[]): Promise<string> =>
    (await promisify(execFile)('redis-cli', ['-p', `${port}`, ...args])).stdout.trim();
  const server = await new ServerProcess(['redis-server', file, '--sentinel'], () => cli('PING'), {
    cwd: folder,
  }).start();
  return { port, cli, close: () => server.kill() };
}
