/**
 * A running server: a broker and its listeners, built from a configuration. The caller handles the
 * process, its signals and its exit.
 */

import { resolve as absolutePath } from 'node:path';
import type { AdminServer, CertificateInfo, Explanation, HomeAdmin, Question } from '@godwit/admin';
import type { AclRule, UserStore } from '@godwit/auth';
import { Broker, type BrokerOptions, fixedLimits, type Limits } from '@godwit/broker';
import type { Flows } from '@godwit/flows';
import { type Clock, systemClock } from '@godwit/runtime';
import type { ByteStream } from '@godwit/transport';
import { AccessKeeper, securityOf, warnOfClosedListeners } from './access/access-keeper.ts';
import { changeBans } from './access/change-bans.ts';
import { Observers } from './access/observers.ts';
import type { Security } from './access/security.ts';
import { logObserver, serverHooks } from './access/server-hooks.ts';
import type {
  AdminConfig,
  Config,
  ListenerConfig,
  StorageConfig,
  TelemetryConfig,
} from './config/config.ts';
import { configDiff } from './config/config-diff.ts';
import type { LoadedConfig } from './config/config-sources.ts';
import { isLiveKey } from './config/live-keys.ts';
import { demandsThreads } from './config/threads-rules.ts';
import { warnOfMisplacedData } from './data/misplaced-data.ts';
import type { OpenStorage } from './data/open-storage.ts';
import { StorageError } from './data/storage-error.ts';
import { checkedReaders, openFlows } from './home/open-flows.ts';
import { withoutQueueDefaults } from './home/queue-limits.ts';
import type { ServerHost } from './home/server-host.ts';
import { SysTopics } from './home/sys-topics.ts';
import { entranceOptions } from './listeners/entrance-options.ts';
import { FrontEnd } from './listeners/front-end.ts';
import { ListenError } from './listeners/listen-error.ts';
import type { Listeners } from './listeners/listeners.ts';
import type { ServerMetrics } from './listeners/server-metrics.ts';
import { Log, type LogStream } from './log/log.ts';
import type { Reloader } from './reload/reloader.ts';

export class Server {
  readonly broker: Broker;
  readonly log: Log;
  /** Resolves with the error if storage fails. The server then serves no more clients. */
  readonly failed: Promise<Error>;
  /** Observers of client activity. */
  readonly observers: Observers;
  readonly metrics: ServerMetrics;
  /** Reload errors, keyed by the affected component. */
  readonly #faults: Map<string, string>;
  #config: Config;
  /** The configuration loaded last; null if a program supplied it. */
  #loaded: LoadedConfig | null;
  /** The source of each configuration value in use, by key. */
  #places: ReadonlyMap<string, string>;
  /** Serializes calls to {@link apply}. */
  #applying: Promise<void>;
  #isClosing: boolean;
  readonly #listeners: Listeners;
  readonly #storage: OpenStorage | null;
  readonly #sys: SysTopics;
  #flows: Flows | null = null;
  #homeAdmin: HomeAdmin | undefined;
  /** Null if no admin listener is configured. */
  #admin: AdminServer | null;
  #stopTelemetry: () => Promise<void>;
  /** Stops logging client activity; null while that logging is off. */
  #stopLogging: (() => void) | null;
  /** Null where there are neither authenticators nor rules. */
  readonly #security: Security | null;
  readonly #access: AccessKeeper;
  readonly #reloader: Reloader;
  /** Null unless a cluster node or a thread runs this server. */
  readonly #host: ServerHost | null;

  /**
   * Takes over what the data directory holds, if there is one, and opens every listener. What is
   * logged is kept until the caller opens the log as well.
   *
   * @param from a configuration, or one that can be read again ({@link reread})
   * @param stream takes the log
   * @param clock for noticing that files have changed
   * @param host the cluster node or thread that runs this server, and owns its log and ports
   * @throws StorageError when the data directory cannot be used
   * @throws Error when traces are wanted, and what they take is not installed
   * @throws ListenError when one cannot be opened; those that could are closed again
   */
  static async start(
    from: Config | LoadedConfig,
    stream: LogStream,
    clock: Clock = systemClock,
    host: ServerHost | null = null,
  ): Promise<Server> {
    const loaded = 'again' in from ? from : null;
    const config = 'again' in from ? from.config : from;
    if (host === null && config.cluster !== undefined) {
      throw new Error('a configuration with [cluster] is started by ClusterNode.start');
    }
    if (host === null && demandsThreads(config)) {
      throw new Error('[threads] needs startServer of @godwit/server/threads');
    }
    const log = host?.front.log ?? new Log(config.log, stream);
    const isFirst = isFirstHome(host);
    const readers = isFirst ? await checkedReaders(config) : {};
    const security = await securityOf(config);
    if (loaded !== null && isFirst) warnOfMisplacedData(loaded, log);
    const storage = await storageOf(config.storage, host);
    let server: Server;
    try {
      server = new Server(config, log, clock, security, storage, host, readers);
    } catch (error) {
      storage?.close();
      throw error;
    }
    server.#loaded = loaded;
    server.#places = loaded?.places ?? server.#places;
    server.#applyLimits();
    try {
      if (host === null && config.admin.port !== undefined) {
        await server.#administrate(config.admin);
      }
      await server.#joinHomes();
      await host?.home?.onCreated?.(server);
      await server.#trace(config.telemetry);
      await server.#recover(config.storage);
      server.broker.setClientLimits(config.clientLimits ?? []);
      server.#homeAdmin?.start();
      await host?.home?.onRecovered?.(server);
      await server.#homeAdmin?.caughtUp();
      if (isFirst) server.#sys.start(config.sys.intervalSeconds);
      if (host === null) {
        for (const listener of config.listeners) await server.#listeners.open(listener);
      }
      await server.#applyFlows();
    } catch (error) {
      await server.close();
      throw error;
    }
    server.#access.watch();
    if (isFirst) warnOfClosedListeners(config, log);
    return server;
  }

  private constructor(
    config: Config,
    log: Log,
    clock: Clock,
    security: Security | null,
    storage: OpenStorage | null,
    host: ServerHost | null,
    readers: BrokerOptions['readers'],
  ) {
    const { promise, resolve } = Promise.withResolvers<Error>();
    this.failed = promise;
    this.log = log;
    this.#storage = storage;
    this.#host = host;
    this.#config = config;
    this.#loaded = null;
    this.#places = new Map();
    this.#applying = Promise.resolve();
    this.#isClosing = false;
    const hooks = serverHooks(config, security, log, systemClock, (client, note) =>
      this.broker.refusals.note(client, note),
    );
    this.observers = new Observers(hooks);
    this.#stopLogging = null;
    this.#observe();
    this.broker = new Broker({
      limits: this.#ownPart(config.limits),
      bans: config.bans,
      topics: config.topics,
      indexedAttributes: config.attributes.filter(one => one.indexed).map(one => one.name),
      features: config.features,
      ...config.delivery,
      sessionTakeover: config.auth.sessionTakeover,
      ...(storage !== null && { engine: storage.engine, readers }),
      ack: config.storage.ack,
      ackRules: config.storage.ackRules,
      ...(host !== null && { clock, willGraceMs: host.willGraceMs ?? 0 }),
      ...host?.home?.brokerOptions,
      onFailure: error => {
        this.log.error('the data directory failed; nothing is acknowledged any more', {
          error: error.message,
        });
        resolve(error);
      },
      hooks,
    });
    const front = host?.front ?? new FrontEnd(log, clock, this);
    this.metrics = front.metrics;
    this.#faults = front.faults;
    this.#reloader = front.reloader;
    this.#listeners = front.listeners;
    this.#security = security;
    this.#access = new AccessKeeper(security, this.broker, front);
    this.#admin = null;
    this.#stopTelemetry = async () => {};
    this.#sys = new SysTopics(this.broker, clock);
  }

  /** The users of the `store` authenticator; null if none is configured. */
  get users(): UserStore | null {
    return this.#security?.users ?? null;
  }

  /** The certificates that the listeners use. */
  get certificates(): readonly CertificateInfo[] {
    return this.#listeners.certificates;
  }

  /** This home's part of the admin API; undefined unless the broker is part of a mesh. */
  get homeAdmin(): HomeAdmin | undefined {
    return this.#homeAdmin;
  }

  /** The running flows; null until there is one. */
  get flows(): Flows | null {
    return this.#flows;
  }

  /** Where clients connect: `mqtt://127.0.0.1:1883`, `wss://…/mqtt`, `unix:///run/a.sock`. */
  get urls(): readonly string[] {
    return this.#listeners.urls;
  }

  /** URL of metrics, health checks and the API (`http://127.0.0.1:9090`); undefined if disabled. */
  get adminUrl(): string | undefined {
    return this.#admin?.url;
  }

  /** The configuration in use. */
  get config(): Config {
    return this.#config;
  }

  /** The source of each non-default value of {@link config}, by key. */
  get places(): ReadonlyMap<string, string> {
    return this.#places;
  }

  /** The configuration loaded last, with its sources; null if a program supplied it. */
  get loaded(): LoadedConfig | null {
    return this.#loaded;
  }

  /** Messages about problems that the operator must fix, such as an unreadable certificate. */
  get faults(): readonly string[] {
    return [...this.#faults.values()];
  }

  /** Whether any listener uses the native driver. */
  get isNative(): boolean {
    return this.#listeners.isNative;
  }

  /** The storage engine's counters, by name; null without storage. */
  get engineStats(): Readonly<Record<string, number>> | null {
    return this.#storage?.stats ?? null;
  }

  /** The access rules in force; null where there are none. */
  get rules(): readonly AclRule[] | null {
    return this.#security?.rules ?? null;
  }

  /** Returns the function that serves the connections of a listener, here or on another node. */
  entrance(listener: ListenerConfig): (stream: ByteStream, node?: string) => void {
    return this.broker.entrance(entranceOptions(listener));
  }

  /** Reports the answer that a client would get now, and the deciding authenticator or rule. */
  explain(question: Question): Promise<Explanation> {
    return this.#access.explain(question, this.#config);
  }

  /**
   * Overrides keys of `limits` until the next configuration reload.
   *
   * @param by who made the change; recorded as the source of the values
   * @throws RangeError if a limit is unknown, fixed or out of range
   */
  setLimits(changes: Partial<Limits>, by: string): void {
    this.broker.setLimits(this.#ownPart(changes));
    const isDivided = this.#host?.home?.limitsOf !== undefined;
    const limits = isDivided ? { ...this.#config.limits, ...changes } : { ...this.broker.limits };
    this.#config = { ...this.#config, limits };
    const places = Object.keys(changes).map(name => [`limits.${name}`, by] as const);
    this.#places = new Map([...this.#places, ...places]);
  }

  /**
   * Reloads the configuration from its sources and applies it. An invalid configuration is logged
   * and changes nothing.
   *
   * @returns the changed keys that need a restart
   * @throws ConfigError listing every issue
   */
  async reread(): Promise<readonly string[]> {
    if (this.#loaded === null) return [];
    try {
      const loaded = await this.#loaded.again();
      const inUse = this.#config;
      const ignored = await this.apply(loaded.config);
      this.#loaded = loaded;
      this.#faults.delete('configuration');
      this.#places = new Map([
        ...this.#places.entries().filter(([key]) => !isLiveKey(key, inUse)),
        ...loaded.places.entries().filter(([key]) => isLiveKey(key, inUse)),
      ]);
      this.#applyLimits();
      return ignored;
    } catch (error) {
      const { message } = error as Error;
      this.log.error('the configuration stays as it was', { error: message });
      this.#faults.set('configuration', `the configuration stays as it was: ${message}`);
      throw error;
    }
  }

  /**
   * Applies the settings that can change at run time: limits, log level, added and removed
   * listeners (their clients stay connected), bans, authenticators, rule files, the shutdown
   * redirect and certificates. Logs the outcome.
   *
   * @throws ConfigError if an authenticator is unusable; nothing is applied then
   * @returns the changed keys that need a restart, such as `storage.dataDir`
   */
  apply(config: Config): Promise<readonly string[]> {
    const applied = this.#applying.then(() => this.#apply(config));
    this.#applying = applied.then(
      () => {},
      () => {},
    );
    return applied;
  }

  #applyLimits(): void {
    this.broker.setLimits(this.#ownPart(withoutQueueDefaults(this.#config.limits, this.#places)));
  }

  #ownPart(limits: Partial<Limits>): Partial<Limits> {
    return this.#host?.home?.limitsOf?.(limits) ?? limits;
  }

  async #apply(config: Config): Promise<readonly string[]> {
    if (this.#isClosing) return [];
    const inUse = this.#config;
    const { remotes, flows } = config;
    await checkedReaders({ ...inUse, remotes, flows });
    const changes = configDiff(inUse, config).map(({ path }) => path);
    const ignored = changes.filter(path => !isLiveKey(path, inUse));
    const kept = Object.fromEntries(fixedLimits.map(name => [name, this.#config.limits[name]]));
    const limits = { ...config.limits, ...kept };
    const log = { ...this.#config.log, level: config.log.level };
    const { listeners, bans, sys, shutdown } = config;
    const { acl, authenticators } = this.#security === null ? inUse : config;
    await this.#access.use(config, this.#storage !== null);
    this.#config = { ...inUse, limits, log, listeners, bans, sys, shutdown, acl, authenticators };
    const { tokens, users } = config.admin;
    this.#config = { ...this.#config, admin: { ...inUse.admin, tokens, users } };
    this.#applyLimits();
    const { clientLimits } = config;
    if (clientLimits || inUse.clientLimits) this.#config = { ...this.#config, clientLimits };
    this.broker.setClientLimits(clientLimits ?? []);
    await this.log.setLevel(log.level);
    this.#observe();
    if (isFirstHome(this.#host)) this.#sys.start(sys.intervalSeconds);
    await changeBans(this.broker, inUse.bans, bans).catch(error =>
      this.log.error('not all are banned that should be', { error: (error as Error).message }),
    );
    await (this.#host?.changeListeners(listeners) ?? this.#listeners.change(listeners));
    await this.reload();
    if (inUse.flows || inUse.remotes || flows || remotes) {
      this.#config = { ...this.#config, remotes, flows };
      await this.#applyFlows();
    }
    const changed = changes.filter(path => isLiveKey(path, inUse));
    this.log.info('configuration was read again', { changed });
    if (ignored.length > 0) this.log.warn('these changes need a restart', { keys: ignored });
    return ignored;
  }

  /**
   * Reloads certificates, users and rules, and logs the outcome. Certificates apply to new
   * handshakes; users and rules also revoke existing access. An unusable file changes nothing.
   */
  reload(): Promise<void> {
    return this.#reloader.next(async () => {
      this.#reloader.reloadTracked();
      await this.#listeners.reload();
      await this.#access.reload();
    });
  }

  /**
   * Stops accepting connections and disconnects the clients, with the redirect in `shutdown`. Waits
   * up to `limits.closeGraceMs` for them to be notified.
   */
  async close(): Promise<void> {
    this.#isClosing = true;
    // Wait, or a listener that is still opening would stay open.
    await this.#applying;
    this.#access.close();
    this.#sys.stop();
    this.#homeAdmin?.close();
    const listening = this.#host === null ? this.#listeners.close() : undefined;
    await this.#flows?.close();
    await this.broker.close(this.#config.shutdown);
    this.#security?.close();
    await listening;
    await this.#stopTelemetry();
    await this.#admin?.close();
    this.#storage?.close();
    if (this.#host === null) this.log.info('stopped');
  }

  async #joinHomes(): Promise<void> {
    if (this.broker.mesh === undefined) return;
    const { openHomeAdmin } = await import('./admin/open-admin.ts');
    this.#homeAdmin = openHomeAdmin(this, this.broker.mesh);
    this.#sys.join(this.#homeAdmin);
  }

  /** Opens the admin listener. Runs before the slow startup steps, so their progress is visible. */
  async #administrate(config: AdminConfig): Promise<void> {
    const { openAdmin } = await import('./admin/open-admin.ts');
    const front = { log: this.log, reloader: this.#reloader };
    this.#admin = await openAdmin(config, this, front).catch(cause => {
      throw new ListenError(config, cause);
    });
    this.log.info('admin listener', { url: this.#admin.url });
  }

  /** Runs after the listeners have opened, so that clients can connect before sources deliver. */
  async #applyFlows(): Promise<void> {
    if (this.#storage === null || !isFirstHome(this.#host)) return;
    const { engine } = this.#storage;
    this.#flows ??= await openFlows(
      this.#config,
      this.broker,
      engine,
      this.log,
      this.#host?.dataId,
    );
    await this.#flows?.apply(this.#config);
  }

  async #trace(config: TelemetryConfig): Promise<void> {
    if (config.endpoint === undefined) return;
    const { openTelemetry } = await import('./home/open-telemetry.ts');
    this.#stopTelemetry = await openTelemetry(config, this.broker, this.log);
  }

  async #recover({ dataDir }: StorageConfig): Promise<void> {
    if (dataDir === undefined) return this.broker.mesh && this.broker.start();
    try {
      await this.broker.start();
      await this.#security?.openUsers(this.#storage!.engine.users);
    } catch (error) {
      throw new StorageError(dataDir, error as Error);
    }
    const { sessions, retainedMessages } = this.broker.metrics;
    this.log.info('data directory opened', {
      dataDir: absolutePath(dataDir),
      sessions,
      retainedMessages,
    });
  }

  /** Turns logging of client activity on or off to match the log level. */
  #observe(): void {
    if (this.log.has('debug')) this.#stopLogging ??= this.observers.add(logObserver(this.log));
    else {
      this.#stopLogging?.();
      this.#stopLogging = null;
    }
  }
}

function isFirstHome(host: ServerHost | null): boolean {
  return host?.home?.isFirst ?? true;
}

/** Imports the storage code lazily, so that an in-memory server does not load it. */
async function storageOf(
  config: StorageConfig,
  host: ServerHost | null,
): Promise<OpenStorage | null> {
  const { dataDir } = config;
  if (dataDir === undefined) return null;
  const { openStorage } = await import('./data/open-storage.ts');
  try {
    return await openStorage(dataDir, config, host?.disk, host?.home?.storagePart);
  } catch (error) {
    throw new StorageError(dataDir, error as Error);
  }
}
