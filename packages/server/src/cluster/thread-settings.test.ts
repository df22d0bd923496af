import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { divideMemory, machineBytes, wholeMachineBytes } from '@godwit/runtime/memory';
import { Fixture } from '@godwit/testkit/fixture';
import { threadsIssues } from '../config/checks/threads-rules.ts';
import type { ClusterConfig } from '../config/cluster-config.ts';
import { ConfigError } from '../config/config-error.ts';
import { doorCount } from '../config/door-count.ts';
import { loadConfig } from '../config/load-config.ts';
import { reservedBytes } from '../home/reserved-memory.ts';
import { MachineView } from './machine/machine-view.ts';
import type { Members } from './machine/members.ts';
import { memoryReader, readProcessMemory } from './membership/node-memory.ts';
import { settingsDigest } from './status/settings-digest.ts';
import { memoryParts, takeMemory } from './threads/memory-part.ts';
import { changesOf, checked, resultOf } from './threads/slot-messages.ts';

const mib = 1024 ** 2;
const cluster = {} as ClusterConfig;

test('a cluster wants the sum of threads.homes, once the machine has listed its own', async () => {
  const machines = ['a', 'b', 'c'].map(server => ({ server, state: 'member' }));
  const list = {
    current: { isFormed: true, machines, removed: [] } as unknown as Members,
    async change(edit: (members: Members) => Members) {
      list.current = edit(list.current);
    },
  };
  for (const [server, homes, before, after] of [
    ['a', 1, 3, 3],
    ['a', 4, null, 6],
    ['b', 64, null, 64],
    ['b', 1, null, 6],
  ] as const) {
    const view = new MachineView(cluster, server, list as never, null!, homes);
    equal(view.wantedHomes, before);
    await view.listHomes();
    equal(view.wantedHomes, after);
    await view.setHomes(5);
    equal(view.wantedHomes, 5);
    await view.setHomes(after);
    equal(list.current.homes, undefined);
  }
});

test('nodes may differ in their homes and doors', async () => {
  const digestOf = async (...set: string[]) => settingsDigest(await loadConfig({ set }));
  for (const common of [[], ['threads.flows=2']]) {
    deepEqual(
      await digestOf(...common, 'threads.homes=4', 'threads.doors=2'),
      await digestOf(...common),
    );
  }
});

test('a node with threads has doors even without TLS', async () => {
  const config = await loadConfig({ set: ['threads.homes=4'] });
  const plain = { ...config, listeners: config.listeners.filter(({ type }) => type === 'mqtt') };
  deepEqual([doorCount(plain, 8), doorCount({ ...plain, cluster }, 8)], [0, 4]);
});

test("a home's part of the memory leaves room for the homes of a dead node", t => {
  new Fixture(t).defer(() => divideMemory(1));
  deepEqual([memoryParts(1, 0, 4), memoryParts(24, 6, 4), memoryParts(30, 3, 2)], [6, 5, 15]);
  const { limitsOf } = takeMemory(6);
  const budgets = [0, 128, 600].map(size => limitsOf!({ memoryBudgetBytes: size * mib }));
  deepEqual(
    budgets.map(one => one.memoryBudgetBytes! / mib),
    [0, 64, 100],
  );
  equal(machineBytes(), wholeMachineBytes() / 6);
});

test('the parts of the memory follow a chosen number of homes, and the most that a cluster has', () => {
  deepEqual(
    [0, 2, 3, 4].map(nodes => memoryParts(3, nodes, null)),
    [2, 3, 2, 1],
  );
  equal(memoryParts(64, 9, 16), 8);
  const list = { current: { homes: 3 } };
  equal(new MachineView(cluster, 'a', list as never, null!, 4).chosenHomes, 3);
});

test('threads send each other only changes, and all issues of a configuration', async () => {
  deepEqual(changesOf({ a: [1], b: 1 }, { a: [1], b: 2 }), { b: 2 });
  equal(changesOf({ a: [1] }, { a: [1] }), null);
  const error = new ConfigError([{ place: 'godwit.toml:1', message: 'unknown key' }]);
  const sent = structuredClone(await checked(Promise.reject(error)));
  throws(() => resultOf(sent), error);
});

test('threads.homes is not listed before the cluster has formed, and yields to cluster.homes', async t => {
  const current = { isFormed: false, machines: [{ server: 'a', state: 'member' }], removed: [] };
  const list = { current, change: t.mock.fn() };
  await new MachineView(cluster, 'a', list as never, null!, 4).listHomes();
  equal(list.change.mock.callCount(), 0);
  equal(new MachineView({ ...cluster, homes: 2 }, 'a', list as never, null!, 1).wantedHomes, null);
});

test('only a node with threads reserves memory for standbys, and may outgrow one heap', async () => {
  for (const [homes, standbyBytes, heapBytes] of [
    [1, 0, readProcessMemory().limit.heapBytes],
    [2, 64 * mib, wholeMachineBytes()],
  ]) {
    const config = await loadConfig({ set: [`threads.homes=${homes}`, 'threads.doors=0'] });
    equal(reservedBytes({ ...config, cluster }) - reservedBytes(config), standbyBytes);
    equal(memoryReader(config)().limit.heapBytes, heapBytes);
  }
});

test('a limit that is too small to divide is accepted in a cluster', async () => {
  const config = await loadConfig({ set: ['threads.homes=4'] });
  const single = { ...config, limits: { ...config.limits, connectionsMax: 3 } };
  const node = { ...single, cluster: { ...cluster, servers: ['nats://one:4222'] } };
  deepEqual(
    [single, node].map(one => threadsIssues(one, 'threads').length),
    [1, 0],
  );
});
