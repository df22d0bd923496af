/**
 * A running server: a broker and the listeners that bring it clients. It does what its
 * configuration says; the process, its signals and its exit are the caller's.
 */

import { resolve as absolutePath } from 'node:path';
import type { AdminServer, CertificateInfo, Explanation, Question } from '@godwit/admin';
import type { AclRule, UserStore } from '@godwit/auth';
import { Broker, type BrokerOptions, fixedLimits, type Limits } from '@godwit/broker';
import type { Flows } from '@godwit/flows';
import { type Clock, systemClock } from '@godwit/runtime';
import { processUser } from '@godwit/runtime/text-file';
import type { ByteStream } from '@godwit/transport';
import { changeBans } from './change-bans.ts';
import type {
  AdminConfig,
  Config,
  ListenerConfig,
  StorageConfig,
  TelemetryConfig,
} from './config/config.ts';
import { configDiff } from './config/config-diff.ts';
import { ConfigError } from './config/config-error.ts';
import type { LoadedConfig } from './config/config-sources.ts';
import { type Access, hasOwnAccess, hasSecurity, isLiveKey } from './config/live-keys.ts';
import { entranceOptions } from './entrance-options.ts';
import type { FileWatch } from './file-watch.ts';
import { FrontEnd } from './front-end.ts';
import { ListenError } from './listen-error.ts';
import type { Listeners } from './listeners.ts';
import { Log, type LogStream } from './log/log.ts';
import { isLoopback } from './loopback.ts';
import { warnOfMisplacedData } from './misplaced-data.ts';
import { Observers } from './observers.ts';
import { checkedReaders, openFlows } from './open-flows.ts';
import type { OpenStorage } from './open-storage.ts';
import { withoutQueueDefaults } from './queue-limits.ts';
import type { Rereads } from './rereads.ts';
import type { Security } from './security.ts';
import { logObserver, serverHooks } from './server-hooks.ts';
import type { ServerHost } from './server-host.ts';
import type { ServerMetrics } from './server-metrics.ts';
import { SysTopics } from './sys-topics.ts';

/** The data directory cannot be used. */
export class StorageError extends Error {
  constructor(dataDir: string, cause: Error) {
    const user = /EACCES|EPERM/.test(cause.message) ? ` as ${processUser()}` : '';
    super(`cannot use the data directory ${dataDir}${user}: ${cause.message}`, { cause });
    this.name = 'StorageError';
  }
}

export class Server {
  readonly broker: Broker;
  readonly log: Log;
  /** Resolves with what broke when the data directory failed: the server serves nobody any more. */
  readonly failed: Promise<Error>;
  /** Who hears what clients do. */
  readonly observers: Observers;
  readonly metrics: ServerMetrics;
  /** What could not be read again, by what it is of. */
  readonly #faults: Map<string, string>;
  #config: Config;
  /** What was read last; null where a program has made the configuration. */
  #loaded: LoadedConfig | null;
  /** Where the values of the configuration stand that is in use. */
  #places: ReadonlyMap<string, string>;
  /** One {@link apply} after the other. */
  #applying: Promise<void>;
  #isClosing: boolean;
  readonly #listeners: Listeners;
  readonly #storage: OpenStorage | null;
  readonly #sys: SysTopics;
  #flows: Flows | null = null;
  /** Null where none is configured. */
  #admin: AdminServer | null;
  #stopTelemetry: () => Promise<void>;
  /** Null while what clients do is not logged. */
  #stopLogging: (() => void) | null;
  /** Null where there are neither authenticators nor rules. */
  readonly #security: Security | null;
  /** Of users and rules. */
  #securityWatch: FileWatch | null;
  readonly #rereads: Rereads;
  /** Null unless a cluster node runs this server. */
  readonly #host: ServerHost | null;

  /**
   * Takes over what the data directory holds, if there is one, and opens every listener. What is
   * logged is kept until the caller opens the log as well.
   *
   * @param from a configuration, or one that can be read again ({@link reread})
   * @param stream takes the log
   * @param clock for noticing that files have changed
   * @param host the cluster node that runs this server and owns its log, ports and disk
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
    const log = host?.front.log ?? new Log(config.log, stream);
    const readers = await checkedReaders(config);
    const security = await securityOf(config);
    if (loaded !== null) warnOfMisplacedData(loaded, log);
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
      await server.#trace(config.telemetry);
      await server.#recover(config.storage);
      server.broker.setClientLimits(config.clientLimits ?? []);
      server.#sys.start(config.sys.intervalSeconds);
      if (host === null) {
        for (const listener of config.listeners) await server.#listeners.open(listener);
      }
      await server.#applyFlows();
    } catch (error) {
      await server.close();
      throw error;
    }
    const files = security?.files ?? [];
    server.#securityWatch = server.#rereads.watch(files, () => server.#reloadSecurity());
    const { authenticators, auth } = config;
    if (authenticators.length === 0 && auth.allowAnonymous !== 'always') {
      server.#warnOfClosedListeners(config);
    }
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
      limits: config.limits,
      bans: config.bans,
      topics: config.topics,
      indexedAttributes: config.attributes.filter(one => one.indexed).map(one => one.name),
      features: config.features,
      ...config.delivery,
      sessionTakeover: config.auth.sessionTakeover,
      ...(storage !== null && { engine: storage.engine, readers }),
      ack: config.storage.ack,
      ackRules: config.storage.ackRules,
      ...(host !== null && { clock, willGraceMs: host.willGraceMs }),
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
    this.#rereads = front.rereads;
    this.#listeners = front.listeners;
    this.#security = security;
    this.#securityWatch = null;
    this.#admin = null;
    this.#stopTelemetry = async () => {};
    this.#sys = new SysTopics(this.broker, clock);
    security?.onUserChange(name => void this.#reauthorize(name));
  }

  /** Who may connect, where an authenticator of type `store` asks; null where none does. */
  get users(): UserStore | null {
    return this.#security?.users ?? null;
  }

  /** The certificates that the listeners use. */
  get certificates(): readonly CertificateInfo[] {
    return this.#listeners.certificates;
  }

  /** The running flows; null until there is one. */
  get flows(): Flows | null {
    return this.#flows;
  }

  /** Where clients connect: `mqtt://127.0.0.1:1883`, `wss://…/mqtt`, `unix:///run/a.sock`. */
  get urls(): readonly string[] {
    return this.#listeners.urls;
  }

  /** Where metrics, health and the API are: `http://127.0.0.1:9090`; undefined for nowhere. */
  get adminUrl(): string | undefined {
    return this.#admin?.url;
  }

  /** What it runs on. */
  get config(): Config {
    return this.#config;
  }

  /** Where the values of {@link config} stand that are no defaults, by key. */
  get places(): ReadonlyMap<string, string> {
    return this.#places;
  }

  /** What the configuration was read from last; null where a program has made it. */
  get loaded(): LoadedConfig | null {
    return this.#loaded;
  }

  /** What is wrong now that somebody has to mend, as certificates that cannot be read: for people. */
  get faults(): readonly string[] {
    return [...this.#faults.values()];
  }

  /** Whether a listener is carried by what is compiled for this system. */
  get isNative(): boolean {
    return this.#listeners.isNative;
  }

  /** What the storage engine counts, by name; null without one. */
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

  /** What a client would be answered now, and who or which rule decides. */
  async explain(question: Question): Promise<Explanation> {
    const [{ banned, explain }, { Security }] = await Promise.all([
      import('./explain.ts'),
      import('./security.ts'),
    ]);
    const { client } = question;
    const ban = question.question === 'connect' ? this.broker.banOf(client) : undefined;
    if (ban !== undefined) return banned(ban.reason);
    const security = this.#security ?? (await Security.open(this.#config));
    const isOpen = this.#config.auth.sessionTakeover === 'any-user';
    const session = isOpen ? undefined : this.broker.inspector.session(client.clientId);
    return explain(security, question, session?.owner);
  }

  /**
   * Changes bounds, by their names below `limits`, until the configuration is read again.
   * @param by who does so: where the values stand from now on
   * @throws RangeError for one that there is not, that is fixed, or whose value is out of its range
   */
  setLimits(changes: Partial<Limits>, by: string): void {
    this.broker.setLimits(changes);
    this.#config = { ...this.#config, limits: { ...this.broker.limits } };
    const places = Object.keys(changes).map(name => [`limits.${name}`, by] as const);
    this.#places = new Map([...this.#places, ...places]);
  }

  /**
   * Reads the configuration again from where it came, and applies it. One with faults changes
   * nothing, and is logged.
   *
   * @returns the keys that are different and need a restart
   * @throws ConfigError with everything that is wrong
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
   * Takes over what of another configuration it can: bounds, the log's level, listeners that are new or
   * gone (who is connected stays so), bans, authenticators, files of rules, where clients go when it
   * stops, and certificates. Logs how it went.
   *
   * @throws ConfigError when an authenticator cannot be used; then nothing is taken over
   * @returns the keys that are different and need a restart, as `storage.dataDir`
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
    this.broker.setLimits(withoutQueueDefaults(this.#config.limits, this.#places));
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
    if (this.#security !== null) await this.#secureBy(config, this.#security);
    else if (listeners.some(hasOwnAccess) || config.authenticators.some(one => one.listeners)) {
      const message = 'the first access settings of a listener need a restart';
      throw new ConfigError([{ place: 'listeners', message }]);
    }
    this.#config = { ...inUse, limits, log, listeners, bans, sys, shutdown, acl, authenticators };
    this.#applyLimits();
    const { clientLimits } = config;
    if (clientLimits || inUse.clientLimits) this.#config = { ...this.#config, clientLimits };
    this.broker.setClientLimits(clientLimits ?? []);
    await this.log.setLevel(log.level);
    this.#observe();
    this.#sys.start(sys.intervalSeconds);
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
   * Reads again the certificates of all listeners, for handshakes from now on, and users and rules,
   * which end what is not allowed any more. A file that cannot be used changes nothing. Logs how it
   * went.
   */
  reload(): Promise<void> {
    return this.#rereads.next(async () => {
      this.#rereads.reloadTracked();
      await this.#listeners.reload();
      this.#securityWatch?.look();
      await this.#reloadSecurity();
    });
  }

  /**
   * Accepts nobody new, tells the clients, and where else they may go (`shutdown`), and waits until
   * they have been told, at most `limits.closeGraceMs`.
   */
  async close(): Promise<void> {
    this.#isClosing = true;
    // Else a listener that is being opened would stay open.
    await this.#applying;
    this.#securityWatch?.close();
    this.#sys.stop();
    const listening = this.#host === null ? this.#listeners.close() : undefined;
    await this.#flows?.close();
    await this.broker.close(this.#config.shutdown);
    await listening;
    await this.#stopTelemetry();
    await this.#admin?.close();
    this.#storage?.close();
    if (this.#host === null) this.log.info('stopped');
  }

  /** Before anything else that takes a while, so that it can be seen how far it is. */
  async #administrate(config: AdminConfig): Promise<void> {
    const { openAdmin } = await import('./open-admin.ts');
    const front = { log: this.log, rereads: this.#rereads };
    this.#admin = await openAdmin(config, this, front).catch(cause => {
      throw new ListenError(config, cause);
    });
    this.log.info('admin listener', { url: this.#admin.url });
  }

  /** Runs after the listeners have opened, so that clients can connect before sources deliver. */
  async #applyFlows(): Promise<void> {
    if (this.#storage === null) return;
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
    const { openTelemetry } = await import('./open-telemetry.ts');
    this.#stopTelemetry = await openTelemetry(config, this.broker, this.log);
  }

  async #recover({ dataDir }: StorageConfig): Promise<void> {
    if (dataDir === undefined) return;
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

  /** @throws ConfigError when an authenticator cannot be used; then all stay */
  async #secureBy(access: Access, security: Security): Promise<void> {
    const refused = (message: string): ConfigError =>
      new ConfigError([{ place: 'authenticators', message }]);
    if (this.#storage === null && access.authenticators.some(({ type }) => type === 'store')) {
      throw refused('type "store" needs storage.dataDir, which takes a restart');
    }
    await security.use(access).catch(error => {
      throw refused((error as Error).message);
    });
    this.#securityWatch?.close();
    this.#securityWatch = this.#rereads.watch(security.files, () => this.#reloadSecurity());
  }

  async #reloadSecurity(): Promise<void> {
    if (this.#security === null) return;
    const errors = await this.#security.reload();
    for (const error of errors) this.log.error('users or rules stay as they were', { error });
    if (errors.length === 0) this.#faults.delete('security');
    else this.#faults.set('security', `users or rules stay as they were: ${errors.join('; ')}`);
    const disconnected = await this.broker.reauthorize();
    this.log.info('users and rules were read again', { disconnected });
  }

  /** What is known of a user has changed. */
  async #reauthorize(username: string): Promise<void> {
    const disconnected = await this.broker.reauthorize(client => client.username === username);
    this.log.info('a user was changed', { username, disconnected });
  }

  /** Has the log hear what clients do, if it is to say so. */
  #observe(): void {
    if (this.log.has('debug')) this.#stopLogging ??= this.observers.add(logObserver(this.log));
    else {
      this.#stopLogging?.();
      this.#stopLogging = null;
    }
  }

  #warnOfClosedListeners({ listeners }: Config): void {
    for (const { type, host, port, allowAnonymous } of listeners) {
      if (type === 'unix' || isLoopback(host) || allowAnonymous === 'always') continue;
      this.log.warn('clients of other machines are refused; see [[authenticators]]', {
        host,
        port,
      });
    }
  }
}

/** What reads files is loaded by those who have some. */
async function storageOf(
  config: StorageConfig,
  host: ServerHost | null,
): Promise<OpenStorage | null> {
  const { dataDir } = config;
  if (dataDir === undefined) return null;
  const { openStorage } = await import('./open-storage.ts');
  try {
    return await openStorage(dataDir, config, host?.disk);
  } catch (error) {
    throw new StorageError(dataDir, error as Error);
  }
}

/** What decides about clients is loaded by those that have it configured. */
async function securityOf(config: Config): Promise<Security | null> {
  if (!hasSecurity(config)) return null;
  const { Security } = await import('./security.ts');
  return Security.open(config);
}
