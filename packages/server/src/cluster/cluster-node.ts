/**
 * One node of a cluster. It is the home (the active node, which runs the broker) or a door (a
 * gateway node, which passes its clients on and keeps a copy of the data), and changes between the
 * two without a restart. The process, its signals and its exit are the caller's.
 */
import { setMaxListeners } from 'node:events';
import type { ClusterStatus } from '@godwit/admin';
import { NatsLogs } from '@godwit/cluster-nats';
import { type Clock, systemClock } from '@godwit/runtime';
import { pemFiles } from '../config/cluster-config.ts';
import type { Config } from '../config/config.ts';
import { configDiff } from '../config/config-diff.ts';
import type { LoadedConfig } from '../config/config-sources.ts';
import { Log, type LogStream } from '../log/log.ts';
import type { AdminPort } from './admin-port.ts';
import { CopyFolder } from './copy-folder.ts';
import { Door } from './door.ts';
import { HomeWatch } from './home-watch.ts';
import { LinkPort } from './link-port.ts';
import { NodeAlarms, type NodeContext, NodeCounters } from './node-context.ts';
import { configOf, type NodeParts } from './node-parts.ts';
import { Peers } from './peers.ts';
import { Reporter } from './reporter.ts';
import { Succession } from './succession.ts';

/** A door passes all other settings to its next server. */
const restartKeys = /^(cluster\.|admin\.|storage\.dataDir$|log\.format$)/;

export class ClusterNode {
  readonly log: Log;
  /** Resolves with the cause when the node must not be part of the cluster; close it then. */
  readonly failed: Promise<Error>;
  readonly #onFailure: (error: Error) => void;
  readonly #started: Config;
  readonly #parts: NodeParts;
  readonly #succession: Succession;
  readonly #reporter: Reporter;
  readonly #stopping = new AbortController();
  #admin: AdminPort | null = null;
  #roles: Promise<void> = Promise.resolve();
  #closing: Promise<void> | null = null;

  /**
   * Opens the node's ports and joins the cluster in the background, however long the log servers
   * take to appear.
   *
   * @throws ListenError, ClusterRefusal, or an error of the data directory
   */
  static async start(
    source: Config | LoadedConfig,
    stream: LogStream,
    clock: Clock = systemClock,
  ): Promise<ClusterNode> {
    const node = new ClusterNode(source, stream, clock);
    try {
      await node.#open();
    } catch (error) {
      await node.close();
      throw error;
    }
    return node;
  }

  private constructor(source: Config | LoadedConfig, stream: LogStream, clock: Clock) {
    const config = configOf(source);
    const { cluster, storage } = config;
    if (cluster === undefined || storage.dataDir === undefined) {
      throw new TypeError('a cluster node needs [cluster] and storage.dataDir');
    }
    const failure = Promise.withResolvers<Error>();
    const log = new Log(config.log, stream);
    const peers = new Peers(clock);
    const onAnnouncement = (text: string): void => peers.receive(text);
    const context: NodeContext = {
      cluster,
      instance: peers.instance,
      clock,
      log,
      logs: new NatsLogs({ ...cluster, tls: pemFiles(cluster), clock, onAnnouncement }),
      alarms: new NodeAlarms(log),
      counters: new NodeCounters(),
      stopping: this.#stopping.signal,
    };
    setMaxListeners(32, context.stopping);
    const door = new Door(context);
    const linkPort = new LinkPort(context, door);
    this.log = log;
    this.failed = failure.promise;
    this.#onFailure = error => {
      log.error('this node cannot be part of the cluster', { error: error.message });
      failure.resolve(error);
    };
    this.#started = config;
    this.#parts = {
      ...context,
      source,
      door,
      linkPort,
      peers,
      watch: new HomeWatch(context, door, linkPort),
      folder: new CopyFolder(context, storage.dataDir),
      view: { status: () => this.status(), stats: () => this.#reporter.stats() },
      roomBytes: () => this.#reporter.roomBytes(),
    };
    this.#succession = new Succession(this.#parts);
    this.#reporter = new Reporter(this.#parts, this.#succession);
  }

  /** Where clients connect; empty while the ports are closed for want of a home. */
  get urls(): readonly string[] {
    return this.#parts.door.front.listeners.urls;
  }

  get adminUrl(): string | undefined {
    return this.#admin?.url;
  }

  /** The cluster as this node sees it. */
  status(): ClusterStatus {
    return this.#reporter.status();
  }

  /**
   * Reloads the configuration and the certificates.
   * @returns the changed keys that need a restart
   * @throws ConfigError; then nothing changes
   */
  async reread(): Promise<readonly string[]> {
    const { source, door, linkPort, alarms } = this.#parts;
    linkPort.reload();
    door.front.rereads.reloadTracked();
    const server = this.#succession.term?.server;
    if (server) return server.reread();
    if (!('again' in source)) return [];
    const loaded = await source.again().catch((error: Error) => {
      this.log.error('the configuration stays as it was', { error: error.message });
      door.front.faults.set('configuration', `the configuration stays as it was: ${error.message}`);
      throw error;
    });
    door.front.faults.delete('configuration');
    alarms.set('term', null);
    this.#parts.source = loaded;
    await this.log.setLevel(loaded.config.log.level);
    await door.changeListeners(loaded.config.listeners);
    await door.front.listeners.reload();
    const changed = configDiff(this.#started, loaded.config).map(({ path }) => path);
    const keys = changed.filter(path => restartKeys.test(path));
    this.log.info('configuration was read again');
    if (keys.length > 0) this.log.warn('these changes need a restart', { keys });
    return keys;
  }

  /** Stops the node. A home stores everything and hands over, so another takes over at once. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #open(): Promise<void> {
    const { folder, linkPort, door, watch, cluster } = this.#parts;
    const { admin, listeners } = this.#started;
    await folder.open();
    await linkPort.open();
    if (admin.port !== undefined) {
      const { openAdminPort } = await import('./admin-port.ts');
      this.#admin = await openAdminPort(admin, this.#parts);
    }
    await door.open(listeners);
    this.log.info('joining the cluster', { cluster: cluster.name, node: cluster.node });
    watch.run().catch(this.#onFailure);
    this.#reporter.run().catch(this.#onFailure);
    this.#roles = this.#succession.run().catch(this.#onFailure);
  }

  async #close(): Promise<void> {
    const { door, linkPort, folder, watch, logs } = this.#parts;
    this.#stopping.abort();
    await door.close();
    await this.#roles;
    await linkPort.close();
    await this.#admin?.close();
    try {
      await folder.close(watch.seen?.record);
    } finally {
      await logs.close();
    }
    this.log.info('stopped');
  }
}
