/**
 * One home: a broker with its storage, access rules, flows and `$SYS` topics. Its host, which is a
 * server, a thread or a cluster node, owns the log and the ports.
 */
import { resolve as absolutePath } from 'node:path';
import type {
  CertificateInfo,
  Explanation,
  HomeAdmin,
  PasswordFileUsers,
  Question,
} from '@godwit/admin';
import type { AclRule, UserStore, UserTable } from '@godwit/auth';
import { Broker, type BrokerOptions, type Limits, settingsFormat } from '@godwit/broker';
import type { Flows } from '@godwit/flows';
import { type Clock, Serializer } from '@godwit/runtime';
import type { Engine } from '@godwit/storage';
import type { ByteStream } from '@godwit/transport';
import { AccessKeeper, securityOf, warnOfClosedListeners } from '../access/access-keeper.ts';
import { changeBans } from '../access/change-bans.ts';
import { Observers } from '../access/observers.ts';
import type { Security } from '../access/security.ts';
import { logObserver } from '../access/server-hooks.ts';
import type { Config, ListenerConfig, StorageConfig } from '../config/config.ts';
import { configDiff } from '../config/config-diff.ts';
import { ConfigError, type ConfigIssue } from '../config/config-error.ts';
import type { LoadedConfig } from '../config/config-sources.ts';
import { isLiveKey, withLiveKeys } from '../config/live-keys.ts';
import { warnOfMisplacedData } from '../data/misplaced-data.ts';
import type { OpenStorage } from '../data/open-storage.ts';
import { StorageError } from '../data/storage-error.ts';
import { entranceOptions } from '../listeners/entrance-options.ts';
import type { FrontEnd } from '../listeners/front-end.ts';
import type { ServerMetrics } from '../listeners/server-metrics.ts';
import { ConnectionLog } from '../log/connection-log.ts';
import type { Log } from '../log/log.ts';
import { fixedProtections } from '../reload/fixed-protections.ts';
import type { MergedConfig } from '../settings/merge-settings.ts';
import { StoredSettings } from '../settings/stored-settings.ts';
import { changedLimits } from './changed-limits.ts';
import { checkedReaders, flowReaders, hasSameFlows, openFlows } from './open-flows.ts';
import { withoutQueueDefaults } from './queue-limits.ts';
import type { SchemaKeeper } from './schema-keeper.ts';
import type { HomeRole, ServerHost } from './server-host.ts';
import { SysTopics } from './sys-topics.ts';

/** The parts of a home that are opened before its broker exists. */
export interface OpenedHome {
  readonly config: Config;
  readonly loaded: LoadedConfig | null;
  readonly clock: Clock;
  readonly host: ServerHost;
  readonly role: HomeRole;
  readonly readers: BrokerOptions['readers'];
  readonly security: Security | null;
  readonly storage: OpenStorage | null;
}

/**
 * Opens the data directory and starts a home on it.
 * @throws StorageError when the data directory cannot be used
 */
export async function startHome(
  from: Config | LoadedConfig,
  clock: Clock,
  host: ServerHost,
): Promise<HomeServer> {
  return new HomeServer(await openHome(from, clock, host)).begin();
}

export async function openHome(
  from: Config | LoadedConfig,
  clock: Clock,
  host: ServerHost,
): Promise<OpenedHome> {
  const loaded = 'again' in from ? from : null;
  const config = 'again' in from ? from.config : from;
  const role = host.home ?? { isFirst: true };
  const readers = role.isFirst ? await checkedReaders(config) : {};
  const security = await securityOf(config);
  if (loaded !== null && role.isFirst) warnOfMisplacedData(loaded, host.front.log);
  const storage = await storageOf(config.storage, host);
  return { config, loaded, clock, host, role, readers, security, storage };
}

export class HomeServer {
  readonly broker: Broker;
  readonly log: Log;
  /** Resolves with the error if storage fails. The server then serves no more clients. */
  readonly failed: Promise<Error>;
  /** Observers of client activity. */
  readonly observers: Observers;
  readonly metrics: ServerMetrics;
  readonly #clock: Clock;
  readonly #host: ServerHost;
  readonly #role: HomeRole;
  readonly #front: FrontEnd;
  readonly #storage: OpenStorage | null;
  readonly #access: AccessKeeper;
  readonly #sys: SysTopics;
  readonly #connectionLog: ConnectionLog;
  readonly #reloads = new Serializer();
  #config: Config;
  /** The configuration with the stored settings that are in force. */
  #merged: MergedConfig;
  #settings: StoredSettings | null = null;
  /** The run of {@link #applySettings} that waits for its turn; null if none waits. */
  #nextApply: Promise<void> | null = null;
  /** Why some stored settings are not in force; null if all are. */
  #settingsFault: string | null = null;
  #hasBegun = false;
  #loaded: LoadedConfig | null;
  #places: ReadonlyMap<string, string>;
  #isClosing = false;
  #flows: Flows | null = null;
  /** Null until there is a schema. */
  #schemas: SchemaKeeper | null = null;
  #homeAdmin: HomeAdmin | undefined;
  #stopTelemetry: (() => Promise<void>) | null = null;
  /** Stops logging client activity; null while that logging is off. */
  #stopLogging: (() => void) | null = null;

  /** Closes the storage if the broker refuses its options. */
  constructor(opened: OpenedHome) {
    const { config, loaded, clock, host, role, security, storage } = opened;
    const failure = Promise.withResolvers<Error>();
    this.failed = failure.promise;
    this.log = host.front.log;
    this.metrics = host.front.metrics;
    this.#clock = clock;
    this.#host = host;
    this.#role = role;
    this.#front = host.front;
    this.#storage = storage;
    this.#config = config;
    this.#merged = config;
    this.#loaded = loaded;
    this.#places = loaded?.places ?? new Map();
    this.#access = new AccessKeeper(config, security, host.front, () => this.broker);
    this.observers = new Observers(this.#access.hooks);
    this.#observe();
    try {
      this.broker = this.#newBroker(opened, failure.resolve);
    } catch (error) {
      storage?.close();
      throw error;
    }
    this.#sys = new SysTopics(this.broker, clock);
    this.#connectionLog = new ConnectionLog(this.broker.refusals, this.log, clock);
  }

  /** The users of the `store` authenticator; null if none is configured. */
  get users(): UserStore | null {
    return this.#access.security?.users ?? null;
  }

  get passwordFiles(): readonly PasswordFileUsers[] {
    return this.#access.security?.passwordFiles ?? [];
  }

  /** The stored settings; null without a data directory, and until it is read. */
  get settings(): StoredSettings | null {
    return this.#settings;
  }

  /** The certificates that the listeners use. */
  get certificates(): readonly CertificateInfo[] {
    return this.#front.listeners.certificates;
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
    return this.#front.listeners.urls;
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
    return [
      ...this.#front.faults.values(),
      this.#settingsFault ?? [],
      this.#schemas?.faults ?? [],
    ].flat();
  }

  /** Whether any listener uses the native driver. */
  get isNative(): boolean {
    return this.#front.listeners.isNative;
  }

  /** The storage engine's counters, by name; null without storage. */
  get engineStats(): Readonly<Record<string, number>> | null {
    return this.#storage?.stats ?? null;
  }

  /** The access rules in force; null where there are none. */
  get rules(): readonly AclRule[] | null {
    return this.#access.security?.rules ?? null;
  }

  /** Returns the function that serves the connections of a listener. */
  entrance(listener: ListenerConfig): (stream: ByteStream, node?: string) => void {
    return this.broker.entrance(entranceOptions(listener));
  }

  /** Reports the answer that a client would get now, and the deciding authenticator or rule. */
  async explain(question: Question): Promise<Explanation> {
    const draft = question.ruleSet && [{ kind: 'rule-sets', ...question.ruleSet }];
    const storedRules = draft && (await this.#settings?.rulesAfter(draft));
    return this.#access.explain(question, this.#config, storedRules);
  }

  /** Reads the stored data and starts the home's work. Call it once. A failure closes the home. */
  async begin(): Promise<this> {
    try {
      this.#applyLimits();
      await this.#applySchemas();
      await this.#joinHomes();
      await this.#role.onCreated?.(this);
      await this.#trace();
      await this.#recover();
      this.broker.setClientLimits(this.#merged.clientLimits ?? []);
      this.#homeAdmin?.start();
      await this.#role.onRecovered?.(this);
      await this.#homeAdmin?.caughtUp();
      await this.#reloads.run(() => {
        this.#hasBegun = true;
        return this.#applyFirstHomeWork();
      });
    } catch (error) {
      await this.close();
      throw error;
    }
    this.#access.watch();
    if (this.#role.isFirst) warnOfClosedListeners(this.#config, this.log);
    return this;
  }

  /**
   * Overrides keys of `limits` until the next configuration reload.
   *
   * @param by who made the change; recorded as the source of the values
   * @throws RangeError if a limit is unknown, fixed or out of range
   */
  setLimits(changes: Partial<Limits>, by: string): void {
    this.broker.setLimits(this.#ownPart(changes));
    const isDivided = this.#role.limitsOf !== undefined;
    const limits = isDivided ? { ...this.#config.limits, ...changes } : { ...this.broker.limits };
    this.#config = { ...this.#config, limits };
    const places = Object.keys(changes).map(name => [`limits.${name}`, by] as const);
    this.#places = new Map([...this.#places, ...places]);
  }

  /** Reads the configuration from its sources again, and applies it as {@link apply} does. */
  reread(): Promise<readonly string[]> {
    return this.#reloads.run(async () => {
      if (this.#loaded === null || this.#isClosing) return [];
      const inUse = this.#config;
      try {
        const loaded = await this.#loaded.again();
        await this.#switchTo(loaded.config);
        this.#loaded = loaded;
      } catch (error) {
        const { message } = error as Error;
        this.log.error('the configuration stays as it was', { error: message });
        this.#front.faults.set('configuration', `the configuration stays as it was: ${message}`);
        throw error;
      }
      this.#front.faults.delete('configuration');
      this.#places = new Map([
        ...this.#places.entries().filter(([key]) => !isLiveKey(key)),
        ...this.#loaded.places.entries().filter(([key]) => isLiveKey(key)),
      ]);
      return this.#applyChanges(inUse, this.#loaded.config);
    });
  }

  /**
   * Applies the settings that can change at run time, and logs the outcome. The clients of a removed
   * listener stay connected.
   *
   * @returns the changed keys that need a restart, such as `storage.dataDir`
   * @throws ConfigError if the configuration is invalid, or restricts access in a way that needs a
   * restart; nothing is applied then. Also if a ban or a file of users or rules cannot be put into
   * force; all else is applied then.
   */
  apply(config: Config): Promise<readonly string[]> {
    return this.#reloads.run(async () => {
      if (this.#isClosing) return [];
      const inUse = this.#config;
      await this.#switchTo(config);
      return this.#applyChanges(inUse, config);
    });
  }

  /**
   * Reloads certificates, users, rules and schemas, and logs the outcome. Certificates apply to new
   * handshakes; users and rules also revoke existing access. An unusable file changes nothing.
   */
  async reload(): Promise<void> {
    await this.#reloadFiles();
    await this.#schemas?.reload();
  }

  /** Disconnects the clients, with the redirect in `shutdown`, and closes the storage. */
  async close(): Promise<void> {
    await this.stopReloading();
    this.#access.close();
    this.#schemas?.close();
    this.#sys.stop();
    this.#homeAdmin?.close();
    await this.#flows?.close();
    await this.broker.close(this.#config.shutdown);
    this.#connectionLog.close();
    this.#access.security?.close();
    await this.#stopTelemetry?.();
    this.#storage?.close();
  }

  /** Ignores further reloads, and resolves when the running reload has ended. */
  protected stopReloading(): Promise<void> {
    this.#isClosing = true;
    return this.#reloads.idle();
  }

  #newBroker(opened: OpenedHome, onFailure: (error: Error) => void): Broker {
    const { config, clock, host, role, storage } = opened;
    const readers = { ...opened.readers };
    storage?.onStarted(async () => {
      await this.#openSettings(storage.engine);
      if (role.isFirst) Object.assign(readers, await flowReaders(this.#merged));
    });
    return new Broker({
      limits: this.#ownPart(config.limits),
      bans: config.bans,
      topics: config.topics,
      presence: config.presence,
      sparkplug: config.sparkplug,
      indexedAttributes: config.attributes.filter(one => one.indexed).map(one => one.name),
      features: config.features,
      ...config.delivery,
      sessionTakeover: config.auth.sessionTakeover,
      ...(storage !== null && { engine: storage.engine, readers }),
      ack: config.storage.ack,
      ackRules: config.storage.ackRules,
      clock,
      willGraceMs: host.willGraceMs ?? 0,
      ...role.brokerOptions,
      onFailure: error => {
        this.log.error('the data directory failed; nothing is acknowledged any more', {
          error: error.message,
        });
        onFailure(error);
      },
      hooks: this.#access.hooks,
    });
  }

  /** The part of a reload that either changes the configuration in use or changes nothing. */
  async #switchTo(wanted: Config): Promise<void> {
    const issues = fixedProtections(this.#config, wanted);
    if (issues.length > 0) throw new ConfigError(issues);
    const config = withLiveKeys(this.#config, wanted);
    await checkedReaders(config);
    await this.#access.use(this.#config, config);
    this.#config = config;
  }

  /** Brings each part of the home up to date with the configuration in use. */
  async #applyChanges(before: Config, wanted: Config): Promise<readonly string[]> {
    const config = this.#config;
    const issues: ConfigIssue[] = [];
    this.#applyLimits();
    await this.#mergeSettings();
    this.broker.setClientLimits(this.#merged.clientLimits ?? []);
    await this.log.setLevel(config.log.level);
    this.#observe();
    await changeBans(this.broker, before.bans, config.bans).catch(({ message }: Error) => {
      this.log.error('not all are banned that should be', { error: message });
      issues.push({ place: 'bans', message });
    });
    for (const message of await this.#reloadFiles()) issues.push({ place: 'files', message });
    await this.#host.changeListeners(config.listeners);
    await this.#applyFirstHomeWork();
    const changes = configDiff(before, wanted).map(({ path }) => path);
    const ignored = changes.filter(path => !isLiveKey(path));
    const changed = changes.filter(path => isLiveKey(path));
    this.log.info('configuration was read again', { changed });
    if (ignored.length > 0) this.log.warn('these changes need a restart', { keys: ignored });
    if (issues.length > 0) throw new ConfigError(issues);
    return ignored;
  }

  /** Runs before the broker's recovery, so that a stored flow misses no will. */
  async #openSettings(engine: Engine): Promise<void> {
    this.#settings = await StoredSettings.open(engine, {
      inUse: () => this,
      apply: () => this.#applySettings(),
      impactOf: rules => this.#access.impactOf(rules),
      flows: () => this.#flows,
    });
    await this.#mergeSettings();
  }

  /** Puts the stored settings into force. Changes that arrive together share one run. */
  #applySettings(): Promise<void> {
    this.#nextApply ??= this.#reloads.run(async () => {
      this.#nextApply = null;
      if (this.#isClosing) return;
      const before = this.#merged;
      await this.#mergeSettings();
      const { clientLimits } = this.broker;
      const limits = changedLimits(clientLimits, before.clientLimits, this.#merged.clientLimits);
      if (limits !== null) this.broker.setClientLimits(limits);
      // Applying flows ends their waits for a remote, so only their own change does it.
      if (this.#hasBegun && !hasSameFlows(before, this.#merged)) await this.#applyFlows();
    });
    return this.#nextApply;
  }

  /** Joins the configuration with the stored settings, and applies all but flows and client limits. */
  async #mergeSettings(): Promise<void> {
    const { config = this.#config, faults = [] } = (await this.#settings?.merge()) ?? {};
    this.#merged = config;
    const fault = faults.slice(0, 10).join('; ');
    if (fault === '') this.#settingsFault = null;
    else if (fault !== this.#settingsFault) {
      this.#settingsFault = fault;
      this.log.warn('stored settings are not in force', { error: fault });
    }
    await this.#access.useStoredRules(this.#settings?.rules ?? []);
    await this.#applySchemas();
    await this.broker.streams.configure(config);
  }

  async #applySchemas(): Promise<void> {
    if (this.#schemas === null && this.#merged.schemas?.length) {
      const { SchemaKeeper } = await import('./schema-keeper.ts');
      this.#schemas ??= new SchemaKeeper(this.broker, this.#front);
    }
    await this.#schemas?.use(this.#merged.schemas ?? []);
  }

  /** @returns the errors of the unusable files of users and rules */
  #reloadFiles(): Promise<readonly string[]> {
    const { reloader, listeners } = this.#front;
    return reloader.next(async () => {
      reloader.reloadTracked();
      await listeners.reload();
      return this.#access.reload();
    });
  }

  #applyLimits(): void {
    this.broker.setLimits(this.#ownPart(withoutQueueDefaults(this.#config.limits, this.#places)));
  }

  #ownPart(limits: Partial<Limits>): Partial<Limits> {
    return this.#role.limitsOf?.(limits) ?? limits;
  }

  async #joinHomes(): Promise<void> {
    if (this.broker.mesh === undefined) return;
    const { openHomeAdmin } = await import('../admin/open-home-admin.ts');
    this.#homeAdmin = openHomeAdmin(this, this.broker.mesh, this.#clock);
    this.#sys.join(this.#homeAdmin);
  }

  /** Starts or updates the `$SYS` topics and the flows, which only one of several homes runs. */
  async #applyFirstHomeWork(): Promise<void> {
    if (!this.#role.isFirst) return;
    this.#sys.start(this.#config.sys.intervalSeconds);
    await this.#applyFlows();
  }

  async #applyFlows(): Promise<void> {
    if (!this.#role.isFirst || this.#storage === null) return;
    const config = this.#merged;
    const { engine } = this.#storage;
    this.#flows ??= await openFlows(config, this.broker, engine, this.log, this.#host.dataId);
    await this.#flows?.apply(config);
  }

  async #trace(): Promise<void> {
    const { telemetry } = this.#config;
    if (telemetry.endpoint === undefined) return;
    const { openTelemetry } = await import('./open-telemetry.ts');
    this.#stopTelemetry = await openTelemetry(telemetry, this.broker, this.log);
  }

  async #recover(): Promise<void> {
    const { dataDir } = this.#config.storage;
    if (dataDir === undefined) return this.broker.mesh && this.broker.start();
    try {
      await this.broker.start();
      await this.#access.openUsers(userTable(this.#storage!.engine));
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

function userTable(engine: Engine): UserTable {
  return {
    put: (key, bytes) => engine.users.put(key, bytes),
    load: () => engine.users.load(),
    raiseFormat: () => engine.useFormat?.(settingsFormat),
  };
}

/** Imports the storage code lazily, so that an in-memory server does not load it. */
async function storageOf(config: StorageConfig, host: ServerHost): Promise<OpenStorage | null> {
  const { dataDir } = config;
  if (dataDir === undefined) return null;
  const { openStorage } = await import('../data/open-storage.ts');
  try {
    return await openStorage(dataDir, config, host.disk, host.home?.storagePart);
  } catch (error) {
    throw new StorageError(dataDir, error as Error);
  }
}
