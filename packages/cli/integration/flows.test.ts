/** Flows as an operator meets them: `godwit serve` with a webhook, `flow test`, `ctl` and a backup. */
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict';
import { once } from 'node:events';
import { cp, rm, writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { after, before, suite, test } from 'node:test';
import type { FlowStatus } from '@godwit/flows';
import { systemClock } from '@godwit/runtime';
import { readConfig, Server } from '@godwit/server';
import { exportStore, importStore } from '@godwit/server/data';
import { Fixture } from '@godwit/testkit/fixture';
import { godwit } from './harness.ts';

const hot = `
[[flows]]
name = "hot"
from = "site/+/temp"
to = "alarms:/alert"
when = "payload.value > 80"
payload = '{"text": topic + " is at " + string(payload.value)}'
`;

suite('flows of a server', { timeout: 900_000 }, () => {
  const values: string[] = [];
  let token = 'first-s3cret';
  let isHanging = false;
  const answer = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const body = await text(request);
    if (isHanging) return;
    if (body.includes('503')) return void response.writeHead(503).end('too hot');
    const isKnown = request.headers.authorization === `Bearer ${token}`;
    if (isKnown) values.push(body.replace(/\D/g, ''));
    response.writeHead(isKnown ? 204 : 401).end();
  };
  const webhook = createServer((request, response) => void answer(request, response));
  const shared = new Fixture({ after });
  const { folder } = shared;
  let log = '';
  let server: Server;

  const path = (name: string): string => join(folder, name);
  const configure = (flows: string): Promise<void> =>
    writeFile(
      path('godwit.toml'),
      `listeners = [{ port = 0 }]
admin.port = 0
storage.dataDir = '${path('data')}'
[remotes.alarms]
url = "http://127.0.0.1:${(webhook.address() as AddressInfo).port}/v1"
bearerFile = '${path('token')}'
${flows}`,
    );
  const start = async (): Promise<void> => {
    const write = (line: string): void => {
      log += line;
    };
    server = shared.own(
      await Server.start(await readConfig({ file: path('godwit.toml') }), { write }),
    );
    await server.log.open();
  };
  const ctl = async (...args: string[]): Promise<string> => {
    const { stdout, stderr } = await godwit('ctl', ...args, '--url', server.adminUrl!).outcome;
    return stdout + stderr;
  };
  const call = async (method: string, route: string, body?: object): Promise<string> => {
    const init = {
      method,
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    };
    const response = await fetch(server.adminUrl + route, init);
    return `${response.status} ${await response.text()}`;
  };
  const publish = (payload: string): Promise<unknown> =>
    server.broker.publishDurably([
      { topic: 'site/a/temp', payload: Buffer.from(payload), qos: 1, retain: false },
    ]);
  const until = async (isTrue: (flow: FlowStatus) => boolean): Promise<void> => {
    const lastMs = systemClock.monotonicMs() + 90_000;
    while (!isTrue(server.flows!.list()[0])) {
      if (systemClock.monotonicMs() > lastMs) throw new Error(JSON.stringify(server.flows!.list()));
      await new Promise<void>(resolve => systemClock.after(20, resolve));
    }
  };
  const drained = (): Promise<void> => until(flow => flow.waitingMessages === 0);

  before(async () => {
    await once(webhook.listen(0, '127.0.0.1'), 'listening');
    shared.defer(() => webhook.close().closeAllConnections());
    await writeFile(path('token'), `\ufeff${token}\r\n`);
    await configure('');
    await start();
  });

  test('a reload starts the first flow, and a faulty one changes nothing', async () => {
    equal(await call('GET', '/api/v1/flows'), '200 {"isCopy":false,"items":[]}');
    await configure(hot);
    deepEqual(await server.reread(), []);
    await configure(hot.replace('payload.value >', 'paylod.value >'));
    match(await ctl('reload'), /godwit.toml:12:9: flows.0.when: Unknown variable: paylod/);
    await configure(hot);
    await publish('{"value": 20}');
    await drained();
    match(await ctl('flows'), /hot has filtered out all its messages so far: 1\n/);
    for (const payload of ['{"value": 8', '{"value": 81}']) await publish(payload);
    await drained();
    deepEqual(values.splice(0), ['81']);
  });

  test('ctl, metrics and alarms show the flow and its dead letter', async () => {
    match(await ctl('flows'), /hot +flowing +0 +0s +\d +1 +100%\n/);
    match(
      await ctl('dead'),
      /hot +site\/a\/temp +when: the payload is not a JSON object +\{"value": 8\n/,
    );
    match(
      await call('GET', '/metrics'),
      /godwit_flow_messages_total\{flow="hot",result="filtered"\} 1\n/,
    );
    match(await call('GET', '/api/v1/alarms'), /flow \\"hot\\" has 1 dead letter/);
    match(await call('POST', '/api/v1/flows/cold/pause'), /^404/);
    match(await call('DELETE', '/api/v1/flows/hot'), /^409/);
  });

  test('a rule can be tried on a sample, and on the latest message', async () => {
    const tried = async (payload: string): Promise<unknown> => {
      const { code, stdout } = await godwit(
        'flow',
        'test',
        'hot',
        '-c',
        path('godwit.toml'),
        '--topic',
        'site/a/temp',
        payload,
      ).outcome;
      return [code, stdout];
    };
    deepEqual(await tried('{"value": 90}'), [
      0,
      'to       alarms:/alert\npayload  {"text":"site/a/temp is at 90"}\n',
    ]);
    deepEqual(await tried('{"valve": 90}'), [1, 'not sent: when: payload.value is missing\n']);
    const route = '/api/v1/flows/hot/test';
    match(await call('POST', route, { rule: { payload: 'payload.value + 1' } }), /"payload":"82"/);
    match(await call('POST', route, { rule: { when: '1 +' } }), /^400.*when, character/);
  });

  test('the next connection uses a replaced token, which is never shown', async () => {
    token = 'second-s3cret';
    await publish('{"value": 82}');
    await until(flow => flow.state === 'failed');
    await writeFile(path('token'), token);
    equal(await ctl('flow', 'hot', 'resume'), 'resumed; messages waiting: 1\n');
    await drained();
    deepEqual(values.splice(0), ['82']);
    match(log, /remote is down.*401/);
    doesNotMatch(log + (await call('GET', '/api/v1/flows')), /s3cret/);
  });

  test('SIGTERM during a hanging write ends with code 0 and loses nothing', async t => {
    const fixture = new Fixture(t);
    await server.flows!.close();
    await publish('{"value": 83}');
    await server.close();
    isHanging = true;
    const serving = fixture.own(godwit('serve', '-c', path('godwit.toml')));
    await once(webhook, 'request');
    serving.kill('SIGTERM');
    equal((await serving.outcome).code, 0);
    isHanging = false;
    await start();
    await drained();
    deepEqual(values.splice(0), ['83']);
  });

  test('ctl shows the message that a flow is stuck at, and sets it aside', async () => {
    match(await ctl('flow', 'hot', 'set-aside'), /not stuck at a message/);
    await publish('{"value": 503}');
    await publish('{"value": 85}');
    await until(flow => flow.stuck !== null);
    match(await ctl('flows'), /"godwit ctl flow hot" shows the message/);
    match(await ctl('flow', 'hot'), /HTTP 503 Service Unavailable: too hot.*\\"value\\": 503/s);
    equal(await ctl('flow', 'hot', 'set-aside'), 'messages made dead letters: 1\n');
    await drained();
    deepEqual(values.splice(0), ['85']);
    match(await ctl('dead'), /set aside: HTTP 503/);
    await publish('\u0001\u0002');
    await drained();
    match(await ctl('dead'), /not a JSON object +0x0102\n/);
    await ctl('flow', 'hot', 'clear-dead');
    await publish('{"value": 8');
    await drained();
  });

  const restores: Record<string, () => Promise<unknown>> = {
    async files() {
      await cp(path('data'), path('backup'), { recursive: true, preserveTimestamps: true });
      await rm(path('data'), { recursive: true });
      await cp(path('backup'), path('data'), { recursive: true, preserveTimestamps: true });
    },
    async 'an archive'() {
      const lines: Buffer[] = [];
      await exportStore(path('data'), line => void lines.push(Buffer.from(line)));
      return importStore(path('data'), Readable.from(lines), true);
    },
  };
  for (const [kind, restore] of Object.entries(restores)) {
    test(`data restored from ${kind} stays paused until somebody decides`, async () => {
      await server.flows!.close();
      await publish('{"value": 84}');
      await server.close();
      await restore();
      await start();
      match(await ctl('flows'), /hot +paused +1 +\w+ +0 +1 .*godwit ctl flows continue/s);
      match(await call('POST', '/api/v1/flows/hot/resume'), /^409/);
      deepEqual(values, []);
      await ctl('flows', 'continue');
      await drained();
      deepEqual(values.splice(0), ['84']);
    });
  }
});
