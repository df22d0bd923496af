/** The log servers in memory fail as real servers do, so that simulations on them prove something. */
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { firstHomeKey } from './cluster-logs.ts';
import { MemoryLogs } from './memory-logs.ts';

test('an append needs a majority, and a record within the limit', async () => {
  const servers = new MemoryLogs(4);
  const { shares } = servers.connect();
  await rejects(shares.append(new Uint8Array(5), 0), /too long/);
  servers.stop('one');
  await shares.append(new Uint8Array(4), 0);
  servers.stop('two');
  await rejects(shares.append(new Uint8Array(4), 1), /no leader/);
});

test('after a cold start, reads fail and appends wait until the election', async () => {
  const servers = new MemoryLogs();
  const { shares } = servers.connect();
  const election = Promise.withResolvers<void>();
  servers.startCold(() => election.promise);
  const appended = shares.append(Buffer.of(1), 0);
  await rejects(shares.last(), { code: 'io' });
  election.resolve();
  await appended;
  equal((await shares.last())?.number, 1);
});

test('after a cold start, a new log is placed only on servers that have run since', async () => {
  const servers = new MemoryLogs();
  const { shares, home } = servers.connect();
  await home.append(Buffer.of(1), 0);
  for (const name of ['two', 'three']) servers.stop(name);
  servers.startCold(async () => {});
  await home.create!();
  await rejects(shares.create!(), /no suitable peers/);
  servers.start('two');
  await shares.create!();
  deepEqual(
    (await shares.replicas())!.replicas.map(one => one.server),
    ['one', 'two'],
  );
});

test('only the logs of unused homes are removed', async () => {
  const servers = new MemoryLogs();
  const logs = servers.connect();
  for (const key of ['used', 'unused']) logs.ofHome(key);
  await logs.removeUnusedHomes(async () => ['used']);
  deepEqual(servers.homeKeys, [firstHomeKey, 'used']);
});

test('a question is answered only if the paths of both nodes work', async () => {
  const servers = new MemoryLogs();
  const inboxOf = (node: string) => ({ responder: { node, answer: async () => node } });
  const a = servers.connect({}, inboxOf('a'));
  const b = servers.connect({ travel: () => Promise.reject(new Error('cut off')) }, inboxOf('b'));
  equal(await a.ask('a', ''), 'a');
  await rejects(a.ask('b', ''), /cut off/);
  await rejects(b.ask('a', ''), /cut off/);
  await rejects(a.ask('c', ''), /does not answer/);
});
