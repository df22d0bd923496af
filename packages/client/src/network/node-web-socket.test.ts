import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { WebSocketServer } from 'ws';
import { connect } from '../connect-on-node.ts';

test('a forced close cuts its own connection, though the server ignores the close frame', {
  timeout: 300_000,
}, async t => {
  const fixture = new Fixture(t);
  const server = fixture.own(new WebSocketServer({ host: '127.0.0.1', port: 0 }));
  const cut = new Map<string, Promise<unknown>>();
  server.on('connection', (webSocket, { socket, url }) => {
    fixture.defer(() => socket.destroy());
    cut.set(url!, once(webSocket, 'close'));
    webSocket.once('message', () => {
      webSocket.send(Uint8Array.of(0x20, 3, 0, 0, 0));
      // From here on the server discards all bytes.
      socket.removeAllListeners('data').resume();
    });
  });
  await once(server, 'listening');
  const origin = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const open = async (path: string) =>
    fixture.own(await connect(origin + path), client =>
      client.close({ signal: AbortSignal.abort() }),
    );
  const [first, second] = await Promise.all([open('/1'), open('/2')]);
  await first.close({ signal: AbortSignal.abort() });
  await cut.get('/1');
  assert.deepEqual([server.clients.size, second.state], [1, 'connected']);
  await second.close({ signal: AbortSignal.abort() });
  await cut.get('/2');
});
