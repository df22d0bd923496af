import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterStatus } from '@godwit/admin';
import type { PlacedLog } from '@godwit/cluster-nats';
import { retire, without } from './member-changes.ts';
import type { Member, Members } from './members.ts';
import { ReplicaBalancer } from './replica-balancer.ts';
import { spreadLogs } from './spread-logs.ts';

const machineOf = (name: string, state: Member['state'] = 'member'): Member => {
  return { name, link: `${name}:1884`, server: name, state };
};

/** Log servers with one log for each of three homes. A move ends when the test says so. */
function site(names: string) {
  const holders = spreadLogs({}, 3, [...names]);
  const machines = [...names].map(name => machineOf(name));
  const first = { format: 1, version: 1, cluster: 'test', isFormed: true, removed: [], tokens: [] };
  const list = {
    current: { ...first, machines, holders } as Members,
    async change(edit: (members: Members) => Members): Promise<Members> {
      list.current = edit(list.current);
      return list.current;
    },
  };
  const logs = Object.entries(holders).map(([home, servers]) => {
    return { name: home, home, servers, isChanging: false };
  });
  const voters = new Set(names);
  const states = new Map<string, string>();
  const care = {
    logs: async (): Promise<PlacedLog[]> => structuredClone(logs),
    move: async ({ home }: PlacedLog) =>
      void Object.assign(logs[Number(home)], { isChanging: true }),
    voters: async () => Array.from(voters, name => ({ name, current: true })),
    removeVoter: async ({ name }: { name: string }) => void voters.delete(name),
  };
  const status = () =>
    ({
      nodes: Array.from(voters, name => ({ name, role: 'door' })),
      servers: list.current.machines.map(({ name }) => ({ name, state: states.get(name) ?? 'up' })),
      homes: logs.map(({ name }) => ({ name, state: 'serving', standbys: ['a'] })),
      problems: [],
    }) as unknown as ClusterStatus;
  const balancer = new ReplicaBalancer({
    list,
    care,
    status,
    log: { info() {} },
    wantedHomes: () => 3,
  });
  const endMoves = (): void => {
    for (const log of logs.filter(({ isChanging }) => isChanging)) {
      Object.assign(log, { isChanging: false, servers: list.current.holders[log.home] });
    }
  };
  return { list, logs, voters, states, balancer, endMoves };
}

test('leaving machines keep their votes until their logs have moved, and go one by one', async () => {
  const { list, logs, voters, balancer, endMoves } = site('abcde');
  for (const name of 'de') await list.change(members => retire(members, name, () => true));
  for (let step = 0; step < 3; step += 1) await balancer.tend();
  equal(voters.size, 5);
  equal(await balancer.progress(), `logs to move: ${logs.filter(one => one.isChanging).length}`);
  endMoves();
  for (const left of ['abce', 'abc']) {
    await balancer.tend();
    deepEqual(
      [[...voters].join(''), list.current.machines.map(({ name }) => name).join('')],
      [left, left],
    );
  }
  equal(await balancer.progress(), null);
  equal(await balancer.tend(), false);
});

test('a dead server loses its vote only when its successor has one, and never regains it', async () => {
  const { list, voters, balancer } = site('abc');
  await list.change(members => {
    const rest = without(members, members.machines[2]);
    return { ...rest, machines: [...rest.machines, machineOf('d', 'joining')] };
  });
  await balancer.tend();
  deepEqual([[...voters], await balancer.progress()], [['a', 'b', 'c'], 'waiting for d to start']);
  for (const name of 'dc') {
    voters.add(name);
    await balancer.tend();
    deepEqual([...voters], ['a', 'b', 'd']);
  }
});

test('no log moves while one of its servers is damaged or down', async () => {
  const { list, logs, states, balancer } = site('abcd');
  await list.change(members => retire(members, 'd', () => true));
  for (const state of ['damaged', 'down', 'up']) {
    states.set('a', state);
    await balancer.tend();
    equal(
      logs.some(({ isChanging }) => isChanging),
      state === 'up',
    );
  }
});
