/** Options and values that the client must either honour or refuse. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { Fixture } from '@godwit/testkit/fixture';
import { createClient } from '../connect.ts';
import { connect } from '../connect-on-node.ts';
import { meet } from '../testing/scripted-server.ts';

test('the standard WebSocket refuses the options of Node', () => {
  for (const name of ['tls', 'headers', 'proxy']) {
    const message = `the option ${name} needs '@godwit/client/node'`;
    assert.throws(() => createClient('ws://127.0.0.1:1', { [name]: {} }), { message });
  }
});

test('on Node, the main entry takes a WebSocket through the proxy', async t => {
  const fixture = new Fixture(t);
  let request = '';
  const proxy = createServer(socket =>
    socket.once('data', bytes => {
      request = `${bytes}`;
      socket.destroy();
    }),
  );
  fixture.defer(() => proxy.close());
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const options: object = { proxy: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}` };
  await assert.rejects(connect('ws://127.0.0.1:1', options), { code: 'connect-failed' });
  assert.match(request, /^CONNECT 127\.0\.0\.1:1 /);
});

test('an ArrayBuffer is a payload, and an expiry of 0 is sent as 0', async t => {
  const { client, server, clock } = await meet(t);
  const published = client.publish('a', Uint8Array.of(1, 2).buffer, { expiryMs: 0 });
  await clock.settle();
  await published;
  const [{ payload, properties }] = server.got(PacketType.publish);
  assert.deepEqual([[...payload], properties?.messageExpiryInterval], [[1, 2], 0]);
});
