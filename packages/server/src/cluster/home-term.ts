/** One term of a node as the home: it takes over the data, and runs a server until the term ends. */

import type { AdminHandler } from '@godwit/admin';
import type { Clock } from '@godwit/runtime';
import {
  type DiskCopy,
  type HomeLease,
  pause,
  type ReplicatedDisk,
} from '@godwit/storage-local/replicated';
import type { ByteStream } from '@godwit/transport';
import type { ListenerConfig } from '../config/config.ts';
import { FrequentLog } from '../log/frequent-log.ts';
import { isLoopback } from '../loopback.ts';
import { Server } from '../server.ts';
import type { HomeRoute } from './door.ts';
import { Maintenance } from './maintenance.ts';
import type { NodeParts } from './node-parts.ts';
import { nodesMax } from './peers.ts';
import { isolatedMs } from './takeover-reason.ts';

const tendMs = 1_000;
const placeLeadersMs = 3_000;
const entrancesMax = 4_096;

export class HomeTerm implements HomeRoute {
  readonly isLocal = true;
  /** Null until the data is recovered. */
  server: Server | null = null;
  /** Names of the log servers that lead a log, and of those that stay behind. */
  leaders: readonly string[] = [];
  behind: readonly string[] = [];
  readonly #parts: NodeParts;
  readonly #lease: HomeLease;
  readonly #often: FrequentLog;
  readonly #ending = new AbortController();
  readonly #entrances = new Map<string, (stream: ByteStream, node: string) => void>();
  #disk: ReplicatedDisk | null = null;
  #admin: AdminHandler | null = null;
  #maintenance: Maintenance | null = null;

  constructor(parts: NodeParts, lease: HomeLease) {
    this.#parts = parts;
    this.#lease = lease;
    this.#often = new FrequentLog(parts.log);
  }

  get position(): number {
    return this.#disk?.position ?? this.#parts.folder.position;
  }

  /**
   * Resolves when the node stops; rejects with the cause when the term ends for another reason.
   * @param isRescue the previous home was replaced because no node could link to it
   */
  async run(copy: DiskCopy, isRescue: boolean): Promise<void> {
    const { linkPort, door, stopping, log } = this.#parts;
    const lease = this.#lease;
    const stopped = Promise.withResolvers<null>();
    stopping.addEventListener('abort', () => stopped.resolve(null), this.#ending);
    linkPort.setHome(true);
    void lease.ended.then(() => linkPort.setHome(false));
    void this.#tendRecord(isRescue);
    try {
      this.#disk = await copy.takeOver(lease, () => this.#parts.roomBytes());
      if (stopping.aborted) return;
      const server = await this.#startServer(this.#disk, lease.record.dataId);
      door.setLocal(this);
      await lease.update({ phase: 'serving' });
      log.info('this node is the home (the active node)', { term: lease.term });
      void this.#placeLeaders();
      const error = await Promise.race([lease.ended, server.failed, stopped.promise]);
      if (error !== null) throw error;
    } catch (error) {
      throw lease.error ?? error;
    } finally {
      this.#ending.abort();
      door.setLocal(null);
      this.#admin?.close();
      await this.server?.close();
      // If this fails, the others take over when they notice the silence.
      await lease.release().catch(() => {});
    }
  }

  serve(stream: ByteStream, listener: string, _messageBytesMax?: number, node?: string): void {
    const entrance = this.#entrances.get(listener) ?? this.#newEntrance(listener);
    if (entrance === null) stream.destroy();
    else entrance(stream, node ?? this.#parts.cluster.node);
  }

  administer(stream: ByteStream, port: number): void {
    const { tokens, users } = this.server!.config.admin;
    // A home without credentials must not be opened to the network by a door that has some.
    const isAllowed = tokens.length + users.length > 0 || isLoopback(stream.remoteAddress);
    if (this.#admin !== null && isAllowed) this.#admin.accept(stream, port);
    else stream.destroy();
  }

  #newEntrance(settings: string): ((stream: ByteStream, node: string) => void) | null {
    const server = this.server!;
    try {
      const listener: ListenerConfig = JSON.parse(settings);
      const { name } = listener;
      // Access rules go by the listener's name, so its clients would escape them here.
      if (name !== undefined && !server.config.listeners.some(own => own.name === name)) {
        throw new Error(`this node has no listener named "${name}"`);
      }
      const entrance = server.entrance(listener);
      if (this.#entrances.size >= entrancesMax) this.#entrances.clear();
      this.#entrances.set(settings, entrance);
      return entrance;
    } catch (error) {
      this.#often.write('error', 'cannot serve a client of another node', {
        error: (error as Error).message,
      });
      return null;
    }
  }

  async #startServer(disk: ReplicatedDisk, dataId: string): Promise<Server> {
    const { door, clock, peers, cluster, source, view } = this.#parts;
    const agreed: Clock = {
      wallMs: () => peers.wallMs(),
      monotonicMs: () => clock.monotonicMs(),
      after: (delayMs, call) => clock.after(delayMs, call),
      defer: call => clock.defer(call),
    };
    const server = await Server.start(source, { write() {} }, agreed, {
      front: door.front,
      disk,
      dataId,
      willGraceMs: cluster.willGraceSeconds * 1000,
      changeListeners: wanted => door.changeListeners(wanted),
    });
    this.server = server;
    const control = new Maintenance(this.#parts, this.#lease, server.broker.drains);
    this.#maintenance = control;
    if (server.config.admin.port !== undefined) {
      const { adminHandler } = await import('../open-admin.ts');
      this.#admin = adminHandler(
        server.config.admin,
        server,
        { ...view, control },
        this.#parts.door.front,
      );
    }
    return server;
  }

  /** Keeps the nodes, drains, authorities, cut and isolation flag of the record up to date. */
  async #tendRecord(isRescue: boolean): Promise<void> {
    const { clock, peers, linkPort, cluster } = this.#parts;
    const { signal } = this.#ending;
    // Where no node can link to any other, the home would otherwise move on for ever.
    let unlinkedMs = isRescue ? Number.NEGATIVE_INFINITY : 0;
    while (!signal.aborted) {
      unlinkedMs = linkPort.linkCount > 0 ? 0 : unlinkedMs + tendMs;
      this.#maintenance?.endStaleDrains().catch(() => {});
      const { record } = this.#lease;
      const joined = peers.reports
        .filter(({ role }) => role !== 'starting')
        .map(({ node }) => node);
      const changes = {
        nodes: [...new Set([...record.nodes, cluster.node, ...joined])].slice(0, nodesMax),
        ca: linkPort.certificates?.authorities ?? [],
        cut: this.#disk?.cut,
        isIsolated: unlinkedMs >= isolatedMs,
      };
      if (JSON.stringify({ ...record, ...changes }) !== JSON.stringify(record)) {
        // A failure ends the lease, which `run` reports.
        this.#lease.update(changes).catch(() => {});
      }
      await pause(clock, tendMs, signal);
    }
  }

  async #placeLeaders(): Promise<void> {
    const { clock, logs, cluster, log } = this.#parts;
    const { signal } = this.#ending;
    let wereBehind: readonly string[] = [];
    while (!signal.aborted) {
      try {
        const { leaders, behind } = await logs.placeLeaders(this.#lease.record.logs, cluster.node);
        this.leaders = leaders;
        this.behind = behind.filter(name => wereBehind.includes(name));
        wereBehind = behind;
      } catch (error) {
        log.debug('cannot place the leaders of the logs', { error: (error as Error).message });
      }
      await pause(clock, placeLeadersMs, signal);
    }
  }
}
