/** The list of machines, as the node on one of them needs it. */

import { type ClusterProblem, clusterProblem } from '@godwit/admin';
import { type ServerLayout, spreadReplicas } from '@godwit/cluster-nats';
import type { ClusterConfig } from '../../config/cluster-config.ts';
import type { Machines } from '../membership/node-context.ts';
import type { MemberList } from './member-list.ts';
import { defaultHomes, layoutOf, ownMember, zoneOf } from './members.ts';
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
  readonly #homes: number;

  /** @param homes this machine's `threads.homes` */
  constructor(
    cluster: ClusterConfig,
    server: string,
    list: MemberList,
    findings: () => Findings,
    homes = 1,
  ) {
    this.#homes = homes;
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

  get layout(): ServerLayout {
    return layoutOf(this.#list.current);
  }

  get names(): string[] {
    return this.#list.current.machines.map(({ name }) => name);
  }

  get places(): NonNullable<Machines['places']> {
    return this.#list.current.machines.map(one => ({ ...one, zone: zoneOf(one) }));
  }

  get leaving(): string[] {
    const { machines } = this.#list.current;
    return machines.filter(({ state }) => state === 'leaving').map(({ name }) => name);
  }

  /** A new home should start on the new machine, so the number waits until that one runs. */
  get wantedHomes(): number | null {
    const { current } = this.#list;
    const isJoining = current.machines.some(({ state }) => state === 'joining');
    if (isJoining || !this.#areHomesListed || this.cluster.homes !== undefined) return null;
    return current.homes ?? defaultHomes(current);
  }

  get chosenHomes(): number | undefined {
    return this.#list.current.homes;
  }

  async setHomes(count: number): Promise<void> {
    await this.#list.change(members => ({
      ...members,
      homes: count === defaultHomes(members) ? undefined : count,
    }));
  }

  /** Writes this machine's `threads.homes` into the list, if it has changed. */
  async listHomes(): Promise<void> {
    if (this.#areHomesListed || !this.#list.current.isFormed) return;
    await this.#list.change(members => ({
      ...members,
      machines: members.machines.map(one =>
        one.server === this.server ? { ...one, homes: this.#homes } : one,
      ),
    }));
  }

  get #areHomesListed(): boolean {
    return (ownMember(this.#list.current, this.server).homes ?? 1) === this.#homes;
  }

  homesPerServer(homes: number): number {
    const { machines, holders } = this.#list.current;
    const servers = machines.filter(({ state }) => state === 'member').length;
    const even = Math.ceil((homes * spreadReplicas) / Math.max(spreadReplicas, servers));
    // The servers of a small zone hold more than an even part.
    const sets = Object.values(holders);
    const loads = Map.groupBy(sets.flat(), server => server).values();
    const most = Math.max(0, ...loads.map(({ length }) => length));
    const isUneven = most > Math.ceil((sets.length * spreadReplicas) / servers);
    return isUneven ? Math.ceil((homes * most) / sets.length) : even;
  }
}
