/**
 * A server on several threads. The main thread has the first home, the admin port, the log and the
 * listeners that need no door. The caller handles the process, its signals and its exit.
 */
import type { AdminServer } from '@godwit/admin';
import type { Broker, ShareMap } from '@godwit/broker';
import { Serializer, systemClock } from '@godwit/runtime';
import { newQuotaTable } from '@godwit/storage-local/internal';
import type { Administered } from '../admin/admin-system.ts';
import { threadsIssues } from '../config/checks/threads-rules.ts';
import type { Config, ListenerConfig } from '../config/config.ts';
import { ConfigError, type ConfigIssue } from '../config/config-error.ts';
import type { LoadedConfig } from '../config/config-sources.ts';
import { suitsDoors } from '../config/door-count.ts';
import type { HomeServer } from '../home/home-server.ts';
import { bindListener } from '../listeners/bind-listener.ts';
import { FrontEnd } from '../listeners/front-end.ts';
import { ListenError } from '../listeners/listen-error.ts';
import type { ConnectionTarget } from '../listeners/listeners.ts';
import type { Log } from '../log/log.ts';
import { Dispatcher } from './dispatcher.ts';
import { DoorThreads } from './door-threads.ts';
import type { BrokerDoor } from './door-worker.ts';
import { HomeThreads } from './home-threads.ts';

export class ThreadedServer {
  readonly log: Log;
  /** Resolves with the error if a home's storage fails or its thread dies. */
  readonly failed: Promise<Error>;
  readonly #front: FrontEnd;
  readonly #homes: HomeThreads;
  readonly #doors: DoorThreads<BrokerDoor>;
  readonly #dispatcher: Dispatcher;
  readonly #target: ConnectionTarget & { broker?: Broker };
  /** The configuration that was read last. */
  #source: LoadedConfig;
  #first!: HomeServer;
  #admin: AdminServer | null = null;
  readonly #listenerChanges = new Serializer();
  #closing: Promise<void> | null = null;
  #isListening = false;

  /** Throws like `Server.start`. The data must already be divided as `map` says. */
  static async start(
    source: LoadedConfig,
    log: Log,
    map: ShareMap,
    doors: number,
  ): Promise<ThreadedServer> {
    const server = new ThreadedServer(source, log, map, doors);
    try {
      await server.#listenerChanges.run(() => server.#open());
    } catch (error) {
      await server.close();
      throw error;
    }
    log.info('threads started', { homes: map.homes.length, doors });
    return server;
  }

  private constructor(source: LoadedConfig, log: Log, map: ShareMap, doors: number) {
    const failure = Promise.withResolvers<Error>();
    const config = (): Config => this.#first.config;
    this.failed = failure.promise;
    this.log = log;
    this.#source = { ...source, again: () => this.#readAgain(source) };
    this.#target = {
      entrance: listener => this.#dispatcher.entrance(listener),
      bind: (listener, options) =>
        doors > 0 && suitsDoors(listener)
          ? this.#doors.bind(listener, options)
          : bindListener(listener, options),
    };
    const front = new FrontEnd(log, systemClock, this.#target);
    const own = {
      arrivalsTimedOut: 0,
      arrivalsRefused: 0,
      carriedClientsEvicted: 0,
      doorRestarts: 0,
    };
    const metrics = Object.assign(front.metrics, own);
    const addCounts = (counts: Readonly<Record<string, number>>): void => {
      for (const [name, count] of Object.entries(counts))
        metrics[name as keyof typeof own] += count;
    };
    this.#front = front;
    this.#homes = new HomeThreads({
      front,
      map,
      quotaTable: newQuotaTable(map.homes.length),
      changeListeners: (wanted, issues) => this.#onReload(wanted, issues),
      onCreated: first => this.#administrate(first),
      onFailure: failure.resolve,
      onEvict: () => addCounts({ carriedClientsEvicted: 1 }),
    });
    this.#dispatcher = new Dispatcher(map, this.#homes.ways, { config, counters: metrics });
    this.#doors = new DoorThreads({
      count: doors,
      module: new URL('door-worker', import.meta.url),
      start: async door => door.call('start', map, await this.#homes.pipesForClients()),
      front,
      config,
      addCounts,
    });
  }

  get urls(): readonly string[] {
    return this.#front.listeners.urls;
  }

  get adminUrl(): string | undefined {
    return this.#admin?.url;
  }

  /** Like `Server.reread`, for all threads. */
  reread(): Promise<readonly string[]> {
    return this.#first.reread();
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #open(): Promise<void> {
    const { listeners } = this.#source.config;
    this.#first = await this.#homes.start(this.#source);
    this.#target.broker = this.#first.broker;
    for (const listener of listeners) await this.#front.listeners.open(listener);
    this.#isListening = true;
  }

  async #close(): Promise<void> {
    await this.#listenerChanges.idle();
    this.#isListening = false;
    await this.#front.listeners.close();
    this.#dispatcher.close();
    // The doors stay until the homes have sent their clients the last packets.
    await this.#homes.close();
    await this.#doors.close();
    await this.#admin?.close();
    this.log.info('stopped');
  }

  /** Checks a reloaded configuration against the threads that run, whatever `[threads]` says now. */
  async #readAgain(original: LoadedConfig): Promise<LoadedConfig> {
    if (this.#first === undefined) {
      throw new ConfigError([{ place: 'threads', message: 'the homes are still starting' }]);
    }
    const { config, places, notes, mosquitto } = await original.again();
    const issues = threadsIssues({ ...config, threads: original.config.threads }, 'threads');
    if (issues.length > 0) throw new ConfigError(issues);
    this.#source = { ...this.#source, config, places, notes, mosquitto };
    return this.#source;
  }

  /** The homes come first, because they need a new listener's rules before its first client. */
  #onReload(listeners: readonly ListenerConfig[], issues: ConfigIssue[]): Promise<void> {
    const source = this.#source;
    return this.#listenerChanges.run(async () => {
      if (this.#closing !== null) return;
      for (const issue of await this.#homes.configure(source))
        if (!issues.some(({ message }) => message === issue.message)) issues.push(issue);
      this.#doors.configure();
      await this.#front.listeners.change(listeners);
    });
  }

  async #administrate(first: Administered): Promise<void> {
    const { admin } = first.config;
    if (admin.port === undefined) return;
    const { openAdmin } = await import('../admin/open-admin.ts');
    this.#admin = await openAdmin(admin, first, this.#front, () => this.#isListening).catch(
      cause => {
        throw new ListenError(admin, cause);
      },
    );
    this.log.info('admin listener', { url: this.#admin.url });
  }
}
