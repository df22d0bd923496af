/**
 * Measures a mesh at scale: a large move, the link-up with many filters, and a client that searches
 * all retained messages in a loop. Both homes run in this thread, on real files and TCP.
 *
 *     node --conditions=godwit-source bench/mesh.ts [COUNT]
 */

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  Broker,
  firstShareMap,
  memoryShareStore,
  plannedMoves,
  setHomes,
  shareOf,
} from '@godwit/broker';
import { encodePacket, PacketType } from '@godwit/protocol';
import { openEngine } from '@godwit/storage-local';
import { until } from '@godwit/testkit';
import type { ByteStream } from '@godwit/transport';
import { connectTcp, listenTcp } from '@godwit/transport/node';

const count = Number(process.argv[2] ?? 1_000_000);
const host = '127.0.0.1';
const folder = await mkdtemp(join(tmpdir(), 'godwit-mesh-'));
const store = memoryShareStore(firstShareMap(['a']));
await setHomes(store, ['a', 'b']);
let link: ByteStream | undefined;
let b: Broker | undefined;
const peers = await listenTcp({ host, port: 0 }, stream => {
  link = stream;
  if (b === undefined) stream.destroy();
  else b.mesh!.accept(stream);
});

async function startHome(self: string): Promise<Broker> {
  const broker = new Broker({
    engine: await openEngine(join(folder, self)),
    limits: { subscriptionsMax: 2 * count, subscriptionsPerSessionMax: count, loopDelayMaxMs: 0 },
    mesh: { self, store, dial: () => connectTcp({ host, port: peers.port }) },
  });
  await broker.start();
  return broker;
}

const a = await startHome('a');
const clients = await listenTcp({ host, port: 0 }, stream => a.accept(stream));
const sockets = new Map<string, Socket>();

/** A client of home a that discards its input. Shares from 512 on will move. */
function client(share: number, cleanStart: boolean): Socket {
  let id = 0;
  while (shareOf(`${id}`) !== share) id += 1;
  const socket = connect(clients.port, host).resume();
  socket.write(
    encodePacket(
      { type: PacketType.connect, protocolVersion: 4, clientId: `${id}`, cleanStart, keepAlive: 0 },
      4,
    )!,
  );
  socket.on('error', () => {});
  sockets.set(`${id}`, socket);
  return socket;
}

function subscribe(socket: Socket, filters: readonly string[], qos: 0 | 1): void {
  const options = { qos, noLocal: false, retainAsPublished: false, retainHandling: 0 } as const;
  const subscriptions = filters.map(filter => ({ filter, ...options }));
  socket.write(encodePacket({ type: PacketType.subscribe, packetId: 1, subscriptions }, 4)!);
}

async function measure(name: string, work: () => Promise<unknown>): Promise<void> {
  const delay = monitorEventLoopDelay();
  delay.enable();
  const [startMs, before] = [performance.now(), process.cpuUsage()];
  await work();
  const { user, system } = process.cpuUsage(before);
  const figures = {
    wallMs: performance.now() - startMs,
    cpuMs: (user + system) / 1000,
    longestTurnMs: delay.max / 1e6,
    rssMiB: process.memoryUsage.rss() / 2 ** 20,
  };
  delay.disable();
  console.log(
    name,
    JSON.stringify(figures, (_, n) => (typeof n === 'number' ? Math.round(n) : n)),
  );
}

const thousand = Array.from({ length: 1000 }, (_, i) => i);
const payload = new Uint8Array(64).fill(1);
subscribe(client(1000, false), ['queue'], 1);
await until(() => a.metrics.subscriptions === 1);
await measure('fill', async () => {
  for (let at = 0; at < count; at += 1000) {
    await a.publishDurably(
      thousand.map(() => ({ topic: 'queue', payload, qos: 1, retain: false })),
    );
    for (let i = 0; i < 200; i += 1) a.publish(`r/${at}/${i}`, payload, { retain: true });
  }
});
await measure(`move ${count} queued and ${count / 10} retained messages`, async () => {
  b = await startHome('b');
  await until(() => plannedMoves(b!.mesh!.map).length === 0);
});
const { pausedMs, movesCompleted, movesAborted } = a.mesh!.status();
console.log({ pausedMs, movesCompleted, movesAborted });
assert.equal(a.metrics.retainedMessages + b!.metrics.retainedMessages, count / 5);

await measure('20 clients search # in a loop for 3 s', async () => {
  for (let share = 1; share <= 20; share += 1) {
    const socket = client(share, true);
    for (const _ of thousand) subscribe(socket, ['#', '+/+/none'], 0);
  }
  await sleep(3000);
});
for (const id of sockets.keys()) a.endSession(id);

const subscribed = count / 20;
const filtersAtB = (): number => b!.mesh!.status().peers[0].filters;
await measure(`subscribe to ${subscribed} filters`, async () => {
  const subscribers = thousand.slice(100, 200).map(share => client(share, true));
  for (let at = 0; at < subscribed; at += 10) {
    subscribe(
      subscribers[(at / 10) % 100],
      thousand.slice(0, 10).map(i => `d/${at + i}`),
      0,
    );
  }
  await until(() => filtersAtB() === subscribed);
});
const many = Array.from({ length: count - subscribed }, (_, i) => `e/${i}`);
const reader = await a.readers.set('many', { filters: many });
await until(() => filtersAtB() === count);
await measure(`link up with ${count} filters`, async () => {
  link!.destroy();
  await until(() => !b!.mesh!.status().peers[0].isLinked);
  await b!.mesh!.whenLinked();
});
assert.equal(filtersAtB(), count);
b!.publish('e/0', payload, { qos: 1 });
await until(() => reader.stats.lastNumber === 1);
for (const socket of sockets.values()) socket.destroy();
await Promise.all([a.close(), b!.close(), peers.close(), clients.close()]);
await rm(folder, { recursive: true });
