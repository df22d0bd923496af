import { deepEqual } from 'node:assert/strict';
import { chmodSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { until, VirtualClock } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { LogServer, type LogServerOptions } from './log-server.ts';

const skip = process.platform === 'win32' && 'the stand-in is a shell script';

/** Runs a stand-in that ignores the request to stop, as a server with a hung disk does. */
async function deafServer(t: TestContext) {
  const fixture = new Fixture(t);
  const script = `#!/bin/sh\ntrap '' USR2 HUP\necho '[1] day time [INF] Server is ready' >&2\nexec sleep 600\n`;
  const program = fixture.write('nats-server', script);
  chmodSync(program, 0o700);
  const clock = new VirtualClock();
  const events: string[] = [];
  let pid = 0;
  const log = {
    info: (_: string, fields: { pid: number }) => {
      pid = fields.pid;
    },
    debug: () => events.push('ready'),
    warn: () => events.push('paused'),
    error: () => events.push('failed'),
  };
  const folder = { dataDir: fixture.folder, path: String, write: async () => {} };
  const own = { server: 'a', link: '127.0.0.1:1' };
  const server = new LogServer({ program, folder, own, clock, log } as unknown as LogServerOptions);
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
  return { server, clock, events, hasEnded };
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

test('a stop during a pause starts no server', { skip }, async t => {
  const { server, clock, events, hasEnded } = await deafServer(t);
  server.pause(true);
  await clock.advance(2_000);
  await until(hasEnded);
  await server.stop();
  server.pause(true);
  deepEqual([events, hasEnded()], [['ready', 'paused'], true]);
});
