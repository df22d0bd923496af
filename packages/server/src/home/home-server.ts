/**
 * One home: a broker with its storage, access rules, flows and `$SYS` topics. Its host, which is a
 * server, a thread or a cluster node, owns the log and the ports.
 */
import { resolve as absolutePath } from 'node:path';
import type {
  AuditChange,
  CertificateInfo,
  Explanation,
  HomeAdmin,
  PasswordFileUsers,
  Question,
  StorageFacts,
  UserRights,
} from '@godwit/admin';
import type { AclRule, UserTable } from '@godwit/auth';
import type { UserStore } from '@godwit/auth/internal';
import type { Broker, ConnectRequest, Limits } from '@godwit/broker';
import {
  type ConnectionEvent,
  describesMistake,
  watchesConnections,
} from '@godwit/broker/internal';
import type { Flows } from '@godwit/flows';
import type { Clock } from '@godwit/runtime';
import type { Engine, Streams } from '@godwit/storage';
import type { ByteStream } from '@godwit/transport';
import { AccessControl, warnOfAccess } from '../access/access-control.ts';
import type { RecheckReport } from '../access/logins/rechecks.ts';
import { Observers } from '../access/observers.ts';
import type { Config, ListenerConfig } from '../config/config.ts';
import type { LoadedConfig } from '../config/config-sources.ts';
import { isDamage, StorageError } from '../data/storage-error.ts';
import { entranceOptions } from '../listeners/entrance-options.ts';
import type { ServerMetrics } from '../listeners/server-metrics.ts';
import { ConnectionLog } from '../log/connection-log.ts';
import type { Log } from '../log/log.ts';
import { logLoading, logOpenedData } from '../log/opened-data.ts';
import type { StoredSettings } from '../settings/stored-settings.ts';
import { type Home, homeParts, reloadFiles } from './home-parts.ts';
import { LiveConfig } from './live-config.ts';
import { flowReaders } from './open-flows.ts';
import { newBroker, type OpenedHome, openHome, ownLimits } from './open-home.ts';
import { PartList, type Stage } from './part-list.ts';
import type { ServerHost } from './server-host.ts';
import { SysTopics } from './sys-topics.ts';

/** Longest time that a stop waits for a shortage of file descriptors or memory to pass. */
const shortageMsMax = 3000;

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

export class HomeServer {
  readonly broker: Broker;
  readonly log: Log;
  /** Resolves with the error if storage fails. The server then serves no more clients. */
  readonly failed: Promise<Error>;
  /** Observers of client activity. */
  readonly observers: Observers;
  readonly metrics: ServerMetrics;
  readonly #clock: Clock;
  readonly #home: Home;
  readonly #parts: PartList;
  readonly #connectionLog: ConnectionLog;
  #homeAdmin: HomeAdmin | undefined;
  #stopTelemetry: (() => Promise<void>) | null = null;

  /** Closes the storage if the broker refuses its options. */
  constructor(opened: OpenedHome) {
    const { config, clock, host, role, security, storage } = opened;
    const failure = Promise.withResolvers<Error>();
    this.failed = failure.promise;
    this.log = host.front.log;
    this.metrics = host.front.metrics;
    this.#clock = clock;
    const access = new AccessControl(config, security, host.front, () => this.broker);
    const observers = new Observers(access.hooks);
    const live: LiveConfig = new LiveConfig(opened, access, isReload =>
      this.#parts.apply(() => live.merged, isReload),
    );
    const readers = { ...opened.readers };
    // Runs before the broker's recovery, so that a stored flow misses no will.
    storage?.onStarted(async () => {
      await live.openSettings(storage.engine, () => this.flows);
      await this.#reach('opened');
      if (role.hasReaders ?? role.isFirst) Object.assign(readers, await flowReaders(live.merged));
    });
    const broker = newBroker({ ...opened, readers }, access.hooks, failure.resolve);
    const sys = new SysTopics(broker, clock);
    this.broker = broker;
    this.observers = observers;
    this.#home = {
      host,
      role,
      storage,
      clock,
      broker,
      live,
      access,
      observers,
      sys,
      schemas: null,
      flows: null,
    };
    this.#parts = new PartList(homeParts(this.#home));
    this.#connectionLog = new ConnectionLog(this.broker.refusals, this.log, clock);
  }

  /** The users of the `store` authenticator; null if none is configured. */
  get users(): UserStore | null {
    return this.#home.access.security?.users ?? null;
  }

  get passwordFiles(): readonly PasswordFileUsers[] {
    return this.#home.access.security?.passwordFiles ?? [];
  }

  /** The error of each authenticator whose database fails. */
  databaseFaults(): readonly string[] {
    return this.#home.access.security?.databases().flatMap(one => one.pollFault() ?? []) ?? [];
  }

  /** The stored settings; null without a data directory, and until it is read. */
  get settings(): StoredSettings | null {
    return this.#home.live.settings;
  }

  /** The certificates that the listeners use. */
  get certificates(): readonly CertificateInfo[] {
    return this.#home.host.front.listeners.certificates;
  }

  /** This home's part of the admin API; undefined unless the broker is part of a mesh. */
  get homeAdmin(): HomeAdmin | undefined {
    return this.#homeAdmin;
  }

  /** The running flows; null until there is one. The first home answers for the parts on other homes. */
  get flows(): Flows | null {
    return this.#home.role.isFirst ? this.#home.flows : null;
  }

  /** Where clients connect: `mqtt://127.0.0.1:1883`, `wss://…/mqtt`, `unix:///run/a.sock`. */
  get urls(): readonly string[] {
    return this.#home.host.front.listeners.urls;
  }

  /** The configuration in use. */
  get config(): Config {
    return this.#home.live.config;
  }

  /** The source of each non-default value of {@link config}, by key. */
  get places(): ReadonlyMap<string, string> {
    return this.#home.live.places;
  }

  /** The configuration loaded last, with its sources; null if a program supplied it. */
  get loaded(): LoadedConfig | null {
    return this.#home.live.loaded;
  }

  /** Messages about problems that the operator must fix, such as an unreadable certificate. */
  get faults(): readonly string[] {
    const { host, live, schemas } = this.#home;
    return [
      ...new Set(host.front.faults.values()),
      live.fault ?? [],
      live.pending.map(({ message }) => message),
      live.loaded?.notes ?? [],
      this.#home.deadSessionFaults?.() ?? [],
      schemas?.faults ?? [],
    ].flat();
  }

  /** Whether any listener uses the native driver. */
  get isNative(): boolean {
    return this.#home.host.front.listeners.isNative;
  }

  /** The storage engine's counters, by name; null without storage. */
  get engineStats(): Readonly<Record<string, number>> | null {
    return this.#home.storage?.stats ?? null;
  }

  /** Undefined unless this home watches the data directory. */
  get storageFacts(): StorageFacts | undefined {
    return this.#home.storageFacts?.();
  }

  /** The access rules in force; null where there are none. */
  get rules(): readonly AclRule[] | null {
    return this.#home.access.security?.rules ?? null;
  }

  /** Returns the function that serves the connections of a listener. */
  entrance(listener: ListenerConfig): (stream: ByteStream, node?: string) => void {
    const { listeners } = this.#home.host.front;
    const options = {
      ...entranceOptions(listener),
      [describesMistake]: (address: string, reason: string) =>
        listeners.describeMistake(address, reason, listener, this.config.listeners),
      [watchesConnections]: (event: ConnectionEvent) =>
        this.#home.mosquittoLog?.lines.connection(event, listener.port ?? 0),
    };
    return this.broker.entrance(options);
  }

  /** Reports the answer that a client would get now, and the deciding authenticator or rule. */
  async explain(question: Question): Promise<Explanation> {
    const draft = question.ruleSet && [{ kind: 'rule-sets', ...question.ruleSet }];
    const changes = draft && (await this.#home.live.settings?.ruleSetChanges(draft));
    return this.#home.access.explain(question, this.config, changes);
  }

  /** The rules that are about a user, with their sources. */
  rightsOf(client: ConnectRequest): Promise<UserRights> {
    return this.#home.access.rightsOf(client);
  }

  /** The number of connected clients that changes of stored users would disconnect. */
  userImpact(changes: Parameters<AccessControl['userImpact']>[0]): Promise<number> {
    return this.#home.access.userImpact(changes);
  }

  /** Asks the source of a user's connected clients again. */
  async recheck(username: string): Promise<RecheckReport> {
    return this.#home.access.security?.rechecks.request(username) ?? { clients: 0, pending: 0 };
  }

  asOneChange(change: () => Promise<void>): Promise<void> {
    return this.#home.access.asOneChange(change);
  }

  /** Where the audit log is kept; null without a data directory, and until it is open. */
  get auditStreams(): Streams | null {
    return (this.settings && this.#home.storage?.engine.streams) ?? null;
  }

  /** Sets the one listener for the changes that reloaded files bring; null removes it. */
  onFileChanges(listener: ((changes: readonly AuditChange[]) => void) | null): void {
    this.#home.access.onFileChanges = listener;
  }

  /** Reads the stored data and starts the home's work. Call it once. A failure closes the home. */
  async begin(): Promise<this> {
    const { role, live, access, host } = this.#home;
    try {
      // A preload may last long, and must not miss a change of the users' or rules' files.
      if (host.disk?.standby) access.watch();
      await this.#reach('created');
      await this.#joinHomes();
      await role.onCreated?.(this);
      await this.#trace();
      await this.#recover();
      await this.#reach('recovered');
      this.#homeAdmin?.start();
      await role.onRecovered?.(this);
      await this.#copySettings();
      access.checkRuleSets(live.config);
      await live.turns.run(() => this.#reach('ready'));
    } catch (error) {
      await this.close();
      throw error;
    }
    if (!host.disk?.standby) access.watch();
    if (role.isFirst) {
      warnOfAccess(live.config, this.log);
      await access.warnOfDoubts();
    }
    return this;
  }

  /**
   * Overrides keys of `limits` until the next configuration reload.
   *
   * @param by who made the change; recorded as the source of the values
   * @throws RangeError if a limit is unknown, fixed or out of range
   */
  setLimits(changes: Partial<Limits>, by: string): void {
    const { role, live } = this.#home;
    this.broker.setLimits(ownLimits(role, changes));
    const isDivided = role.limitsOf !== undefined;
    const limits = isDivided ? { ...live.config.limits, ...changes } : { ...this.broker.limits };
    live.noteLimits(limits, Object.keys(changes), by);
  }

  /** Reads the configuration from its sources again, and applies it as {@link apply} does. */
  reread(): Promise<readonly string[]> {
    return this.#home.live.reread();
  }

  /** Like {@link reread}, with a configuration that the caller has read already. */
  applyLoaded(loaded: LoadedConfig): Promise<readonly string[]> {
    return this.#home.live.reread(loaded);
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
    return this.#home.live.apply(config);
  }

  /**
   * Reloads certificates, users, rules and schemas, and logs the outcome. Certificates apply to new
   * handshakes; users and rules also revoke existing access. An unusable file changes nothing.
   */
  async reload(): Promise<void> {
    await reloadFiles(this.#home);
    await this.#home.schemas?.reload();
  }

  /** Gives this home's parts of flows to home 0. Both homes must have `HomeRole.isOffline`. */
  async handOverFlows(first: HomeServer): Promise<void> {
    if (this.broker.readers.names.length === 0) return;
    const { handOverParts } = await import('@godwit/flows/internal');
    const [from, to] = [this.#home, first.#home].map(({ broker, storage }) => ({
      broker,
      engine: storage!.engine,
    }));
    await handOverParts(from, to, first.#home.live.merged);
  }

  /** Disconnects the clients, with the redirect in `shutdown`, and closes the storage. */
  async close(): Promise<void> {
    await this.stopReloading();
    this.#homeAdmin?.close();
    await this.#withoutShortage(this.#parts.close());
    await this.broker.close(this.config.shutdown);
    this.#connectionLog.close();
    this.#home.access.security?.close();
    await this.#stopTelemetry?.();
    this.#home.storage?.close();
  }

  /** Ignores further reloads, and resolves when the running reload has ended. */
  protected stopReloading(): Promise<void> {
    return this.#withoutShortage(this.#home.live.close());
  }

  /** Waits for a step of the stop, which may need a file that the storage cannot open. */
  async #withoutShortage(step: Promise<void>): Promise<void> {
    const timer = this.#clock.after(shortageMsMax, () => this.#home.storage?.endWaits());
    await step.finally(() => timer.cancel());
  }

  /** Starts the parts of a stage. */
  async #reach(stage: Stage): Promise<void> {
    this.#parts.stage = stage;
    await this.#parts.apply(() => this.#home.live.merged, false);
  }

  async #joinHomes(): Promise<void> {
    if (this.broker.mesh === undefined) return;
    const { openHomeAdmin } = await import('../admin/open-home-admin.ts');
    this.#homeAdmin = openHomeAdmin(this, this.broker.mesh, this.#clock);
    this.#home.sys.join(this.#homeAdmin);
  }

  /** A new home waits for the first home's users and rules however long that takes. */
  async #copySettings(): Promise<void> {
    if (this.#homeAdmin === undefined) return;
    const { givenUp = this.failed } = this.#home.host;
    const stopped = givenUp.then(() => new Error('the home was stopped during its start'));
    const error = await Promise.race([this.#homeAdmin.caughtUp(), this.failed, stopped]);
    if (error instanceof Error) throw error;
  }

  async #trace(): Promise<void> {
    const { telemetry } = this.config;
    if (telemetry.endpoint === undefined) return;
    const { openTelemetry } = await import('./open-telemetry.ts');
    this.#stopTelemetry = await openTelemetry(telemetry, this.broker, this.log);
  }

  async #recover(): Promise<void> {
    const { dataDir } = this.config.storage;
    if (dataDir === undefined) return this.broker.mesh && this.broker.start();
    const storage = this.#home.storage!;
    const { engine } = storage;
    const preloaded = engine.preload && this.users;
    if (preloaded) engine.preload(engine.users, (name, json) => preloaded.preload(name, json));
    // A preload lasts until the move, however soon the data is read.
    const progress = engine.preload
      ? null
      : logLoading(this.log, this.#clock, this.broker, storage.stats);
    try {
      await this.broker.start();
      await this.#home.access.openUsers(userTable(engine, this.broker, Boolean(preloaded)));
    } catch (error) {
      throw new StorageError(dataDir, error as Error, isDamage(error) && !this.#home.host.disk);
    } finally {
      progress?.cancel();
    }
    storage.loaded();
    logOpenedData(this.log, absolutePath(dataDir), this.broker);
  }
}

function userTable(engine: Engine, broker: Broker, isLoaded: boolean): UserTable {
  return {
    memory: broker.userMemory,
    put: (key, bytes) => engine.users.put(key, bytes),
    load: isLoaded ? async function* () {} : () => engine.users.load(),
  };
}
