/** What the real replicas of all logs say about the log servers: damage, gaps, and each death. */
import type { ReplicaHealth, ServerState } from '@godwit/storage-local/replicated';
import type { LogsReport } from '../membership/peers.ts';

/** The logs of one home. `label` begins its problems. */
export interface HomeLogsFacts {
  readonly label: string;
  /** Null if no node runs the home. */
  readonly logs: readonly LogsReport[] | null;
}

export interface ReplicaStatus {
  readonly problems: readonly string[];
  /** The names of the servers that have a damaged replica. */
  readonly damaged: ReadonlySet<string>;
  /** The names of the servers without which some log would stop, or lose records. */
  readonly needed: ReadonlySet<string>;
  /** False while the replicas of some log are not known. */
  readonly isComplete: boolean;
}

export function replicaStatus(
  homes: readonly HomeLogsFacts[],
  servers: readonly ServerState[],
): ReplicaStatus {
  const problems: string[] = [];
  const damaged = new Set<string>();
  const needed = new Set<string>();
  let isComplete = homes.every(({ logs }) => logs !== null);
  for (const { label, logs, replicas } of homes.flatMap(home =>
    (home.logs ?? []).map(one => ({ ...home, ...one })),
  )) {
    const names = `the ${logs.length === 1 ? 'log' : 'logs'} ${logs.join(', ')}`;
    if (replicas === null) {
      problems.push(`${label}the replicas of ${names} are not known`);
      isComplete = false;
      continue;
    }
    const voters = replicas.filter(replica => votes(replica, replicas, servers));
    const whole = voters.filter(({ state }) => state === 'current');
    const bad = replicas.filter(({ state }) => state === 'damaged').map(({ server }) => server);
    const hasSpareVote = 2 * (voters.length - 1) > replicas.length;
    const vital = hasSpareVote
      ? whole.length > 1
        ? []
        : whole.length === 1
          ? whole
          : voters
      : voters;
    for (const { server } of vital) needed.add(server);
    for (const server of bad) damaged.add(server);
    if (bad.length > 0) {
      const remedy = whole.length > 0 ? 'it is being rebuilt' : 'no running server has all records';
      problems.push(
        `${label}the log server ${bad.join(' and ')} has lost records of ${names}; ${remedy}`,
      );
    }
    // A server that is down is a problem already.
    if (vital.length > 0 && servers.every(({ error }) => error === null)) {
      const where =
        whole
          .map(({ server }) => server)
          .sort()
          .join(' and ') || 'no server';
      problems.push(
        `${label}too few replicas of ${names} are up to date to survive a death: ${where}`,
      );
    }
  }
  return { problems, damaged, needed, isComplete };
}

/** Whether a replica takes part in appends. A server that has restarted has to show that anew. */
function votes(
  { server, id, state }: ReplicaHealth,
  replicas: readonly ReplicaHealth[],
  servers: readonly ServerState[],
): boolean {
  const now = servers.find(({ name }) => name === server);
  // NATS calls a dead member current for some seconds. While a known server has no replica, an
  // unknown member may be that server's former name.
  const mayBeRenamed = servers.some(({ name }) => replicas.every(one => one.server !== name));
  const isSame =
    now === undefined ? id === '' && !mayBeRenamed : now.error === null && now.id === id;
  return isSame && (state === 'current' || state === 'damaged');
}
