/** The list of machines, as the node on one of them needs it. */

import { type ClusterProblem, clusterProblem } from '@godwit/admin';
import { spreadReplicas } from '@godwit/cluster-nats';
import type { ClusterConfig } from '../../config/cluster-config.ts';
import type { Machines } from '../membership/node-context.ts';
import type { MemberList } from './member-list.ts';
import { staying } from './members.ts';
import { type ClosedPorts, closedPortsProblem } from './port-watch.ts';

/** What this machine has noticed about the others. */
interface Findings {
  readonly closed: readonly ClosedPorts[];
  readonly strayVotes: readonly string[];
}

export class MachineView implements Machines {
  readonly cluster: ClusterConfig;
  readonly server: string;
  readonly #list: MemberList;
  readonly #findings: () => Findings;

  constructor(cluster: ClusterConfig, server: string, list: MemberList, findings: () => Findings) {
    this.cluster = cluster;
    this.server = server;
    this.#list = list;
    this.#findings = findings;
  }

  get problems(): ClusterProblem[] {
    const { closed, strayVotes } = this.#findings();
    return [
      ...closed.map(closedPortsProblem),
      ...strayVotes.map(server => clusterProblem('stray-vote', { server })),
    ];
  }

  get names(): string[] {
    return this.#list.current.machines.map(({ name }) => name);
  }

  get leaving(): string[] {
    const { machines } = this.#list.current;
    return machines.filter(({ state }) => state === 'leaving').map(({ name }) => name);
  }

  /** A new home should start on the new machine, so the number waits until that one runs. */
  get wantedHomes(): number | null {
    const { current } = this.#list;
    const isJoining = current.machines.some(({ state }) => state === 'joining');
    if (isJoining || this.cluster.homes !== undefined) return null;
    return current.homes ?? staying(current).length;
  }

  async setHomes(count: number): Promise<void> {
    await this.#list.change(members => ({
      ...members,
      homes: count === staying(members).length ? undefined : count,
    }));
  }

  homesPerServer(homes: number): number {
    const servers = this.#list.current.machines.filter(({ state }) => state === 'member').length;
    return Math.ceil((homes * spreadReplicas) / Math.max(spreadReplicas, servers));
  }
}
