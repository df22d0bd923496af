import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '@godwit/testkit';
import { memoryPair } from '@godwit/transport';
import { loadConfig } from '../../config/load-config.ts';
import { singleLayout } from '../membership/share-log.ts';
import { NodeDispatcher } from './node-dispatcher.ts';
import { type HomeRoute, Routes } from './routes.ts';

const config = await loadConfig({ set: [] });
const { map } = singleLayout;

function start() {
  const clock = new VirtualClock();
  const routes: Routes = new Routes(() => dispatcher.retry());
  const dispatcher = new NodeDispatcher(
    routes,
    { clock, config: () => config },
    { clusterWaitsEnded: 0 },
  );
  const events = new Set<string>();
  const route = (isLocal: boolean) =>
    ({ isLocal, serve: () => events.add('served') }) as unknown as HomeRoute;
  const [client, accepted] = memoryPair(call => clock.defer(call));
  const onClose = () => events.add('closed');
  client.open({ onData() {}, onDrain() {}, onEnd: onClose, onClose });
  const connect = () => dispatcher.entrance(config.listeners[0])(accepted);
  return { clock, routes, dispatcher, events, route, client, connect };
}

for (const isLocal of [true, false]) {
  test(`a ${isLocal ? 'local home gets a connection before' : 'remote home gets a connection after'} its first byte`, async () => {
    const { clock, routes, events, route, client, connect } = start();
    routes.replace(map, new Map([['0', route(isLocal)]]));
    connect();
    await clock.advance(1);
    equal(events.has('served'), isLocal);
    client.write(Uint8Array.of(0x10));
    await clock.advance(1);
    deepEqual([...events], ['served']);
  });
}

test('a connection waits until the node knows the shares of its home', async () => {
  const { clock, routes, events, route, client, connect } = start();
  routes.setLocal('0', route(true));
  connect();
  client.write(Uint8Array.of(0x10));
  await clock.advance(1);
  equal(events.size, 0);
  routes.setMap(map);
  deepEqual([...events], ['served']);
});

for (const homes of [['0'], ['0', '1']]) {
  test(`closing ends a connection that has reached none of ${homes.length} homes`, async () => {
    const { clock, routes, dispatcher, events, connect } = start();
    routes.setMap({ ...map, homes });
    connect();
    dispatcher.close();
    await clock.advance(1);
    deepEqual([...events], ['closed']);
  });
}
