import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer as createHttpServer, request } from 'node:http';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { onRealTime, RawClient } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import type { ByteStream } from '@godwit/transport';
import { linkedDuplexes } from '@godwit/transport/internal';
import { connectTcp, connectUrl, duplexStream } from '@godwit/transport/node';
import { createBroker, type EmbeddedBroker } from './embedded-broker.ts';
import { HandEngine } from './testing/hand-engine.ts';

const host = '127.0.0.1';

/** Connects as a client, is let in, and goes. */
async function greet(stream: ByteStream): Promise<void> {
  const client = new RawClient(stream, onRealTime);
  await client.connect();
  client.send({ type: PacketType.disconnect, reasonCode: 0 });
  await client.expectClosed();
}

async function listening(fixture: Fixture, server: Server): Promise<number> {
  await once(server.listen(0, host), 'listening');
  fixture.defer(() => server.close());
  return (server.address() as AddressInfo).port;
}

async function upgradeStatus(port: number, path: string): Promise<number | undefined> {
  const headers = {
    connection: 'Upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': 'AAAAAAAAAAAAAAAAAAAAAA==',
    'sec-websocket-protocol': 'mqtt',
  };
  const asked = request({ host, port, path, headers, agent: false }).end();
  const [{ statusCode }] = await Promise.race([once(asked, 'response'), once(asked, 'upgrade')]);
  asked.destroy();
  return statusCode;
}

test('listens at URLs until it is closed', async t => {
  const fixture = new Fixture(t);
  const broker = fixture.own(await createBroker());
  const tcp = await broker.listen(`mqtt://${host}:0`);
  const webSocket = await broker.listen(`ws://${host}:0/mqtt`);
  assert.equal(tcp.url, `mqtt://${host}:${tcp.port}`);
  assert.equal(webSocket.url, `ws://${host}:${webSocket.port}/mqtt`);
  for (const { url } of [tcp, webSocket]) await greet(await connectUrl(new URL(url)));
  await webSocket.close();
  await assert.rejects(connectUrl(new URL(webSocket.url)), { code: 'ECONNREFUSED' });
  await greet(await connectUrl(new URL(tcp.url)));
  await broker.close();
  await assert.rejects(connectUrl(new URL(tcp.url)), { code: 'ECONNREFUSED' });
});

test('says what is wrong with a URL', async () => {
  await using broker = await createBroker();
  await assert.rejects(broker.listen('http://127.0.0.1'), /not of the form mqtt/);
  await assert.rejects(broker.listen('mqtts://127.0.0.1'), /'tls'/);
});

test('takes its WebSockets of an HTTP server and nothing else', async t => {
  const fixture = new Fixture(t);
  const server = createHttpServer((_request, response) => void response.end('a page'));
  const port = await listening(fixture, server);
  const broker = fixture.own(await createBroker());
  const detach = await broker.attach(server, { path: '/live' });
  assert.equal(await (await fetch(`http://${host}:${port}/live`)).text(), 'a page');
  await greet(await connectUrl(new URL(`ws://${host}:${port}/live`)));
  assert.equal(await upgradeStatus(port, '/other'), 404);
  server.on('upgrade', ({ url }, socket) => {
    if (url === '/other') socket.end('HTTP/1.1 418 mine\r\nconnection: close\r\n\r\n');
  });
  assert.equal(await upgradeStatus(port, '/other'), 418);
  assert.equal(await upgradeStatus(port, '/live'), 101);
  detach();
  assert.deepEqual(server.listeners('upgrade').length, 1);
});

test('two brokers share an HTTP server', async t => {
  const fixture = new Fixture(t);
  const server = createHttpServer();
  const port = await listening(fixture, server);
  const joined: string[] = [];
  const at = async (path: string): Promise<EmbeddedBroker> => {
    const broker = await createBroker({ hooks: { onConnect: () => joined.push(path) } });
    await broker.attach(server, { path });
    return broker;
  };
  await using _inside = await at('/inside');
  await using _outside = await at('/outside');
  await greet(await connectUrl(new URL(`ws://${host}:${port}/outside`)));
  await greet(await connectUrl(new URL(`ws://${host}:${port}/inside`)));
  assert.deepEqual(joined, ['/outside', '/inside']);
  assert.equal(await upgradeStatus(port, '/'), 404);
});

test('handles the connections of a net.Server, and any duplex', async t => {
  const fixture = new Fixture(t);
  const addresses: string[] = [];
  await using broker = await createBroker({
    hooks: { onConnect: ({ remoteAddress }) => addresses.push(remoteAddress) },
  });
  const port = await listening(fixture, createServer(broker.handle));
  await greet(await connectTcp({ host, port }));
  const [near, far] = linkedDuplexes();
  broker.handle(far);
  await greet(duplexStream(near));
  assert.deepEqual(addresses, [host, '']);
});

test('after a storage failure, an error of onFailure is reported and close stops the engine', async t => {
  const engine = new HandEngine(true);
  const stop = t.mock.method(engine, 'stop');
  const errors: string[] = [];
  const broker = await createBroker({
    engine,
    onFailure() {
      throw new Error('no pager');
    },
    hooks: { onProtocolError: (_, _code, text) => errors.push(text) },
  });
  engine.fail();
  await broker.close();
  assert.deepEqual(errors, ['Error: no pager']);
  assert.equal(stop.mock.callCount(), 1);
});

test('a routed upgrade is served only with valid options, and only until the broker closes', async t => {
  const fixture = new Fixture(t);
  const server = createHttpServer();
  const port = await listening(fixture, server);
  const broker = fixture.own(await createBroker());
  const warnings = t.mock.method(process, 'emitWarning', () => {}).mock;
  const statusWith = (options: object) => {
    server.once('upgrade', (asked, socket, head) =>
      broker.handleUpgrade(asked, socket, head, options),
    );
    return upgradeStatus(port, '/any');
  };
  assert.equal(await statusWith({}), 101);
  for (const options of [{ connectionsMax: 1 }, { mountpoint: 'a/' }, { mountPoint: '#' }])
    assert.equal(await statusWith(options), 500);
  assert.equal(warnings.callCount(), 1);
  await broker.close();
  assert.equal(await statusWith({}), 503);
});

test('no listener opens with misspelled access control, or outlives its broker', async t => {
  const broker = new Fixture(t).own(await createBroker());
  const url = `mqtt://${host}:0`;
  await assert.rejects(broker.listen(url, { mountpoint: 'a/' } as object), RangeError);
  const server = createHttpServer();
  await Promise.all([broker.attach(server), broker.close()]);
  assert.equal(server.listenerCount('upgrade'), 0);
  await assert.rejects(broker.attach(server), /the broker is closed/);
});

test('a failed start stops its engine, unless another broker uses that engine', async t => {
  for (const isInUse of [false, true]) {
    const engine = new HandEngine(true);
    const stop = t.mock.method(engine, 'stop').mock;
    await using _first = await createBroker(isInUse ? { engine } : {});
    await assert.rejects(createBroker({ engine, limits: { queueMessagesMax: -1 } }), RangeError);
    assert.equal(stop.callCount(), isInUse ? 0 : 1);
  }
});
