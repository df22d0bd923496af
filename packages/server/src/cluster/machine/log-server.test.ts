import { deepEqual, match } from 'node:assert/strict';
import { chmodSync, readFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { until, VirtualClock } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { LogServer, type LogServerOptions } from './log-server.ts';

const skip = process.platform === 'win32' && 'the stand-in is a shell script';

/** Runs a stand-in that ignores the request to stop, as a server with a hung disk does. */
async function deafServer(t: TestContext, commands = '') {
  const fixture = new Fixture(t);
  const script = `#!/bin/sh\ntrap '' USR2 HUP\necho '[1] day time [INF] Server is ready' >&2\n${commands}\nexec sleep 600\n`;
  const program = fixture.write('nats-server', script);
  chmodSync(program, 0o700);
  const clock = new VirtualClock();
  const events: string[] = [];
  let pid = 0;
  const log = {
    has: () => true,
    info: (_: string, fields: { pid: number }) => {
      pid = fields.pid;
    },
    debug: (_: string, { text }: { text: string }) =>
      events.push(text === 'Server is ready' ? 'ready' : 'debug'),
    warn: () => events.push('paused'),
    error: () => events.push('failed'),
  };
  const folder = { dataDir: fixture.folder, path: String, write: async () => {} };
  const own = { server: 'a', link: '127.0.0.1:1' };
  const options = { program, folder, own, homeThreads: 3, clock, log };
  const server = new LogServer(options as unknown as LogServerOptions);
  fixture.defer(() => Promise.all([server.stop(), clock.advance(10_000)]));
  await server.configure({ cluster: 'test', machines: [own] } as never);
  await until(() => events.length > 0);
  const hasEnded = (): boolean => {
    try {
      return !process.kill(pid, 0);
    } catch {
      return true;
    }
  };
  return { server, clock, events, hasEnded, pid };
}

for (const isBrief of [false, true]) {
  test(`a paused server is killed, and starts again after a ${isBrief ? 'brief' : 'long'} pause`, {
    skip,
  }, async t => {
    const { server, clock, events, hasEnded } = await deafServer(t);
    for (const isPaused of [false, true, true, !isBrief]) server.pause(isPaused);
    await clock.advance(2_000);
    if (!isBrief) await until(hasEnded);
    server.pause(false);
    await until(() => events.length > 2);
    deepEqual(events, ['ready', 'paused', 'ready']);
  });
}

for (const [given, processors] of [
  [undefined, 3],
  ['8', 8],
] as const) {
  test(`with GOMAXPROCS ${given}, the server gets ${processors} processors`, {
    skip: process.platform !== 'linux' && 'the test reads /proc',
  }, async t => {
    t.mock.property(process, 'env', {
      PATH: process.env.PATH,
      ...(given && { GOMAXPROCS: given }),
    });
    const { pid } = await deafServer(t);
    // The file is empty for a moment while the stand-in's shell replaces itself.
    let environment = '';
    await until(() => {
      environment = readFileSync(`/proc/${pid}/environ`, 'utf8');
      return environment !== '';
    });
    match(environment, RegExp(`\\bGOMAXPROCS=${processors}\\0`));
  });
}

test('a stop during a pause starts no server', { skip }, async t => {
  const { server, clock, events, hasEnded } = await deafServer(t);
  server.pause(true);
  await clock.advance(2_000);
  await until(hasEnded);
  await server.stop();
  server.pause(true);
  deepEqual([events, hasEnded()], [['ready', 'paused'], true]);
});

test('an error that repeats is logged once a minute for each other machine', { skip }, async t => {
  const error = (host: number, n: number): string =>
    `echo '[1] day time [ERR] 192.0.2.${host}:1887 - rid:${n} - TLS route handshake error: ` +
    `read tcp 192.0.2.1:4000${n}->192.0.2.${host}:1887: i/o timeout' >&2`;
  const script = [error(2, 1), error(2, 2), error(3, 3)].join('\n');
  const { server, clock, events } = await deafServer(t, script);
  await until(() => events.length === 4);
  server.pause(true);
  await clock.advance(60_000);
  server.pause(false);
  await until(() => events.length === 9);
  const run = ['ready', 'failed', 'debug', 'failed'];
  deepEqual(events, [...run, 'paused', ...run]);
});
