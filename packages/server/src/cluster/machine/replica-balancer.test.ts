import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterStatus } from '@godwit/admin';
import { type PlacedLog, peerOf } from '@godwit/cluster-nats';
import { MachineView } from './machine-view.ts';
import { retire, without } from './member-changes.ts';
import type { Member, Members } from './members.ts';
import { ReplicaBalancer } from './replica-balancer.ts';
import { spreadLogs } from './spread-logs.ts';

const machineOf = (name: string, state: Member['state'] = 'member'): Member => {
  return { name, link: `${name}:1884`, server: name, state };
};

/** Log servers with one log for each of three homes. A move ends when the test says so. */
function site(names: string, wantedHomes = 3, alarms: readonly object[] = []) {
  const machines = [...names].map(name => machineOf(name));
  const holders = spreadLogs({}, 3, machines);
  const zones = new Map<string, string>();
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
    lowerQuorum: async (_: number) => {},
  };
  const status = () =>
    ({
      nodes: Array.from(voters, name => ({ name, role: 'door', zone: zones.get(name) })),
      servers: list.current.machines.map(({ name }) => ({ name, state: states.get(name) ?? 'up' })),
      homes: logs.map(({ name }) => ({ name, state: 'serving', standbys: ['a'] })),
      alarms,
    }) as unknown as ClusterStatus;
  const balancer = new ReplicaBalancer({
    list,
    care,
    status,
    log: { info() {} },
    wantedHomes: () => wantedHomes,
  });
  const endMoves = (): void => {
    for (const log of logs.filter(({ isChanging }) => isChanging)) {
      Object.assign(log, { isChanging: false, servers: list.current.holders[log.home] });
    }
  };
  return { list, zones, logs, voters, states, care, balancer, endMoves };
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

test('a vote without a machine is named and removed, also when NATS has forgotten its name', async () => {
  // nats-server's own tests state this pair.
  equal(peerOf('nats-0'), 'S1Nunr6R');
  for (const wasListed of [true, false]) {
    const { list, voters, care, balancer } = site('abc');
    if (wasListed) list.current = { ...list.current, removed: [machineOf('x', 'joining')] };
    voters.add('unknown');
    care.voters = async () =>
      Array.from(voters, name => ({
        name,
        current: true,
        peer: peerOf(name === 'unknown' ? 'x' : name),
      }));
    await balancer.tend();
    deepEqual(balancer.strayVotes, [wasListed ? 'x' : peerOf('x')]);
    await balancer.tend();
    deepEqual([[...voters], balancer.strayVotes], [['a', 'b', 'c'], []]);
  }
});

test('the quorum is lowered only if all members are up and removed machines may block it', async () => {
  for (const [removed, down, expected] of [
    ['xy', '', [2]],
    ['', '', []],
    ['xy', 'c', []],
  ] as const) {
    const { list, states, care, balancer } = site('abc');
    const lowered: number[] = [];
    list.current = { ...list.current, removed: [...removed].map(name => machineOf(name)) };
    states.set(down, 'down');
    care.voters = () => Promise.reject(new Error('no leader'));
    care.lowerQuorum = async count => void lowered.push(count);
    for (let step = 0; step < 6; step += 1) await rejects(balancer.tend(), /no leader/);
    deepEqual(lowered, expected);
  }
});

test('a blocked resize is unfinished, and its obstacle is named if the problem has a code', async () => {
  for (const [code, expected] of [
    ['resize-blocked', 'any words'],
    ['no-quorum', 'changing to 4 homes'],
    [undefined, 'changing to 4 homes'],
  ]) {
    equal(await site('abc', 4, [{ code, message: 'any words' }]).balancer.progress(), expected);
  }
});

test('logs move apart when nodes report one zone, and stay apart while those nodes are silent', async () => {
  const { list, zones, logs, balancer, endMoves } = site('abcd');
  const together = () => logs.some(({ servers }) => servers.includes('a') && servers.includes('b'));
  deepEqual([together(), await balancer.progress()], [true, null]);
  zones.set('a', 'north').set('b', 'north');
  equal(await balancer.progress(), 'placing the logs');
  await balancer.tend();
  endMoves();
  zones.clear();
  deepEqual([await balancer.tend(), together()], [false, false]);
  const view = new MachineView(null!, 'a', list as never, null!);
  deepEqual(
    view.places.map(({ zone }) => zone),
    ['north', 'north', 'c', 'd'],
  );
});

test('a machine leaves although a flow holds back a home that has its logs there', async () => {
  const { list, logs, voters, balancer, endMoves } = site('abcd', 2, [{ code: 'flow-holds-home' }]);
  const [leaving] = logs[2].servers;
  await list.change(members => retire(members, leaving, () => true));
  for (let step = 0; step < 5; step += 1) {
    await balancer.tend();
    endMoves();
  }
  deepEqual([voters.has(leaving), logs[2].servers.toSorted()], [false, [...voters]]);
  equal(await balancer.progress(), null);
});
