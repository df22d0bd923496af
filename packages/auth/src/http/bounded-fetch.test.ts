/** A request ends with its signal, leaves nothing behind, and is repeated only for a stale connection. */
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { getEventListeners, once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { VirtualClock } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { httpService } from '../testing/http-service.ts';
import { boundedFetch } from './bounded-fetch.ts';

const bounds = { timeoutMs: 1000, bytesMax: 100 };

test('a signal cancels the running request and all later requests', async () => {
  const [clock, controller] = [new VirtualClock(), new AbortController()];
  const { signal } = controller;
  await using service = await httpService(() => {
    controller.abort(new Error('closing'));
    return { text: '' };
  });
  for (const _ of [1, 2])
    await rejects(
      boundedFetch(service.url, { headers: {} }, { ...bounds, clock, signal }),
      /closing/,
    );
  deepEqual(
    [service.bodies.length, clock.timerCount, getEventListeners(signal, 'abort')],
    [1, 0, []],
  );
});

test('a request is repeated if a reused connection breaks, but not if a new connection does', async t => {
  const used = new WeakSet<object>();
  let requests = 0;
  const server = createServer(({ socket }, response) => {
    requests += 1;
    if (requests === 1 || used.has(socket)) socket.destroy();
    else response.end('fine');
    used.add(socket);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  new Fixture(t).defer(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const clock = new VirtualClock();
  const ask = () => boundedFetch(url, { headers: {} }, { ...bounds, clock });
  await rejects(ask(), /cannot be asked/);
  for (const _ of [1, 2, 3]) equal((await ask()).text, 'fine');
});
