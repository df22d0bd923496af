/** Checks this node and its log servers, tells the other nodes, and knows the cluster's status. */

import type { ClusterStatus } from '@godwit/admin';
import { NEWEST_FORMAT } from '@godwit/storage-local';
import { pause } from '@godwit/storage-local/replicated';
import { version } from '../version.ts';
import { checkServers } from './check-servers.ts';
import { clusterStatus } from './cluster-status.ts';
import { clockFault } from './join-cluster.ts';
import { configOf, type NodeParts } from './node-parts.ts';
import type { NodeReport } from './peers.ts';
import { settingsDigest } from './settings-digest.ts';
import type { Succession } from './succession.ts';

const reportMs = 1_000;
const settingsMs = 5_000;
const expiryAlarmMs = 14 * 24 * 3600 * 1000;

export class Reporter {
  readonly #parts: NodeParts;
  readonly #succession: Succession;
  readonly #version = version();
  #rooms: NodeReport['rooms'] = {};
  #settings: NodeReport['settings'] = {};

  constructor(parts: NodeParts, succession: Succession) {
    this.#parts = parts;
    this.#succession = succession;
  }

  /** Runs until the node stops. The loops are separate so that a slow check delays no report. */
  async run(): Promise<void> {
    await Promise.all([
      this.#every(reportMs, async () => this.#announce()),
      this.#every(reportMs, () => this.#checkServers()),
      this.#every(settingsMs, async () => {
        const config = this.#succession.term?.server?.config ?? configOf(this.#parts.source);
        this.#settings = await settingsDigest(config);
      }),
    ]);
  }

  roomBytes(): number {
    const all = [this.#rooms, ...this.#parts.peers.reports.map(({ rooms }) => rooms)];
    return Math.min(...all.flatMap(rooms => Object.values(rooms)));
  }

  status(): ClusterStatus {
    const { cluster, watch, peers, logs } = this.#parts;
    return clusterStatus({
      cluster,
      record: watch.seen?.record,
      hasQuorum: watch.hasQuorum,
      reports: [...peers.reports, this.#report()],
      servers: logs.servers,
    });
  }

  stats(): Readonly<Record<string, number>> {
    const { counters, watch, cluster } = this.#parts;
    const { problems, nodes } = this.status();
    return {
      ...counters,
      clusterIsHome: Number(this.#succession.role === 'home'),
      clusterHasQuorum: Number(watch.hasQuorum),
      clusterProblems: problems.length,
      clusterLagRecords: nodes.find(({ name }) => name === cluster.node)?.lagRecords ?? 0,
      clusterCarried: watch.carried,
    };
  }

  async #every(intervalMs: number, run: () => Promise<void>): Promise<void> {
    const { clock, stopping } = this.#parts;
    while (!stopping.aborted) {
      await run();
      await pause(clock, intervalMs, stopping);
    }
  }

  #announce(): void {
    const { logs, peers, alarms, linkPort, cluster } = this.#parts;
    peers.compareClocks();
    alarms.set('clock', clockFault(peers.clockLeads()));
    const { certificates } = linkPort;
    this.#warnOfExpiry(`the certificate ${cluster.cert}`, certificates?.expiresAtMs);
    this.#warnOfExpiry(`the authority of ${cluster.cert}`, certificates?.authorityExpiresAtMs);
    logs.announce(JSON.stringify(this.#report()));
  }

  #warnOfExpiry(subject: string, atMs: number | undefined): void {
    const { alarms, peers } = this.#parts;
    const isNear = atMs !== undefined && atMs - peers.wallMs() < expiryAlarmMs;
    alarms.set(subject, isNear ? `${subject} expires at ${new Date(atMs).toISOString()}` : null);
  }

  async #checkServers(): Promise<void> {
    const { cluster, logs, alarms } = this.#parts;
    const { faults, rooms } = await checkServers(cluster, logs);
    this.#rooms = rooms;
    // A starting node refuses instead.
    if (this.#succession.role !== 'starting') alarms.set('servers', faults.join('; ') || null);
  }

  #report(): NodeReport {
    const { cluster, peers, clock, door, folder, alarms } = this.#parts;
    const { role, term, canTakeOver } = this.#succession;
    return {
      node: cluster.node,
      instance: peers.instance,
      version: this.#version,
      dataFormatMax: NEWEST_FORMAT,
      candidateSinceMs: this.#succession.candidateSinceMs,
      link: cluster.link,
      wallMs: clock.wallMs(),
      role,
      isServing: door.route !== null,
      canTakeOver,
      position: (term ?? folder).position,
      copyUpdatedAtMs: folder.updatedAtMs,
      rooms: this.#rooms,
      leaders: term?.leaders ?? [],
      behind: term?.behind ?? [],
      alarms: [...alarms.all, ...door.front.faults.values()],
      settings: this.#settings,
    };
  }
}
