/**
 * Keeps a running broker's authenticators and rules up to date with the configuration and their
 * files, and disconnects the clients that a change shuts out.
 */

import type { AuditChange, Explanation, Question, RuleImpact, UserRights } from '@godwit/admin';
import type { AclRule, UserChange, UserTable } from '@godwit/auth';
import type { RuleIndex } from '@godwit/auth/internal';
import type { Broker, ConnectRequest, Hooks, RefusalLog } from '@godwit/broker';
import { clientKey } from '@godwit/broker/internal';
import { systemClock } from '@godwit/runtime';
import { accessWarnings } from '../config/access-warnings.ts';
import type { Config } from '../config/config.ts';
import { ConfigError } from '../config/config-error.ts';
import { clientIdRuleIssue } from '../config/files/client-id-rule.ts';
import { hasSecurity } from '../config/live-keys.ts';
import type { FrontEnd } from '../listeners/front-end.ts';
import type { Log } from '../log/log.ts';
import { isLoopback } from '../loopback.ts';
import type { FileWatch } from '../reload/file-watch.ts';
import type { UserImpact } from './dry-run/user-impact.ts';
import type { Security } from './security.ts';
import { accessHooks, attributeHook, serverHooks } from './server-hooks.ts';

/** The new rules of some rule sets, by name. A removed rule set has no rules. */
export type RuleSetChanges = ReadonlyMap<string, readonly AclRule[]>;

/** Rule sets that are indexed for a dry run before the event loop gets a turn. */
const ruleSetsAtOnce = 256;
/** Changed users whose clients are checked before the event loop gets a turn. */
const usersAtOnce = 20_000;
const doubtsLoggedMax = 20;
let instanceCount = 0;

export class AccessControl {
  /** The broker's hooks. A reload changes them in place, because the broker holds this object. */
  readonly hooks: Hooks;
  /** Gets the changes that come from files, for the audit log. */
  onFileChanges: ((changes: readonly AuditChange[]) => void) | null = null;
  readonly #front: FrontEnd;
  /** The homes of a node share one table of faults, in which each home has a key of its own. */
  readonly #faultKey = `security ${instanceCount++}`;
  #isClosed = false;
  #attributes: Config['attributes'];
  readonly #broker: () => Broker;
  readonly #note: RefusalLog['note'] = (...noted) => this.#broker().refusals.note(...noted);
  #security: Security | null = null;
  /** The stored users; null without a data directory, and until it is read. */
  #userTable: UserTable | null = null;
  /** Null until there is a rule set. */
  #ruleSets: RuleIndex | null = null;
  #watch: FileWatch | null = null;
  /** The checks of connected clients that wait for the end of {@link asOneChange}; null outside it. */
  #postponed: (() => Promise<void>)[] | null = null;
  /** The changed users whose clients have not been checked yet, batch by batch. */
  readonly #changedUsers: (readonly string[])[] = [];
  /** The attributes of the removed users whose clients have not been checked yet. */
  readonly #removedUsers = new Map<string, Pick<UserChange, 'attributes'> | undefined>();

  /** @param security null where there are neither authenticators nor rules */
  constructor(config: Config, security: Security | null, front: FrontEnd, broker: () => Broker) {
    this.#front = front;
    this.#attributes = config.attributes;
    this.#broker = broker;
    this.#adopt(security);
    this.hooks = serverHooks(config, security, front.log, systemClock, this.#note);
  }

  /** Null until there is an authenticator or a rule. */
  get security(): Security | null {
    return this.#security;
  }

  /** Sets the table of the stored users. Rejects if they cannot be read. */
  async openUsers(table: UserTable): Promise<void> {
    this.#userTable = table;
    await this.#security?.openUsers(table);
    // Another authenticator may have let a disabled user in while the store was being read.
    if (this.#security?.users) await this.#broker().reauthorize();
  }

  /** Changes rule sets, and checks the clients that their old or new rules are about. */
  async useRuleSets(changes: RuleSetChanges): Promise<void> {
    if (changes.size === 0) return;
    const { RuleIndex } = await import('@godwit/auth/internal');
    this.#ruleSets ??= new RuleIndex();
    const touched = new RuleIndex();
    for (const [name, rules] of changes) {
      touched.set(name, [...this.#ruleSets.rulesOf(name), ...rules]);
      this.#ruleSets.set(name, rules);
    }
    const security = this.#security;
    if (security === null) return;
    security.useRuleSets(this.#ruleSets);
    await this.#nowOrLater(async () => {
      const disconnected = await this.#broker().reauthorize(client =>
        security.authorizer.isAbout(touched, client),
      );
      this.#front.log.info('rule sets are in force', { changed: changes.size, disconnected });
    });
  }

  /**
   * Lets `change` write users and rule sets, and checks the connected clients only afterwards.
   * Half of such a change could take a subscription away that the whole change allows.
   */
  async asOneChange(change: () => Promise<void>): Promise<void> {
    const checks: (() => Promise<void>)[] = [];
    this.#postponed = checks;
    try {
      await change();
    } finally {
      this.#postponed = null;
      // The check of a rule set would disconnect the clients whose attributes are not renewed yet.
      await this.#checkChangedUsers();
      for (const check of checks) await check();
    }
  }

  /** What the connected clients would lose by changes of rule sets. */
  async impactOf(changes: RuleSetChanges): Promise<RuleImpact> {
    const security = this.#security;
    if (security === null) return { disconnected: 0, affected: 0, clients: [] };
    const { ruleImpact } = await import('./dry-run/rule-impact.ts');
    return ruleImpact(this.#broker(), security, security.draft(await this.#ruleSetsAfter(changes)));
  }

  /** The number of connected clients that changes of stored users would disconnect. */
  async userImpact(changes: readonly (UserChange & { readonly name: string })[]): Promise<number> {
    return this.#security?.users ? (await this.#userImpact()).count(changes) : 0;
  }

  /** The rules that are about a user, with their sources. */
  async rightsOf(client: ConnectRequest): Promise<UserRights> {
    if (this.#security === null) return { isRestricted: false, items: [] };
    return (await import('./dry-run/user-rights.ts')).userRights(this.#security, client);
  }

  /** @throws ConfigError if a stored rule set allows topics by `%c`, and `auth.clientIds` is not set */
  checkRuleSets({ acl, auth }: Config): void {
    if (!acl.store || auth.clientIds !== undefined || this.#ruleSets === null) return;
    const issue = clientIdRuleIssue(this.#ruleSets.rules, auth);
    if (issue !== null) throw new ConfigError([issue]);
  }

  /** Warns of the lines of Mosquitto's files that are skipped, or may be misunderstood. */
  async warnOfDoubts(): Promise<void> {
    for (const line of (await this.#security?.doubts())?.slice(0, doubtsLoggedMax) ?? []) {
      this.#front.log.warn('check this line of a Mosquitto file', { line });
    }
  }

  /** Starts to watch the password and rule files. */
  watch(): void {
    this.#watch?.close();
    this.#watch = this.#front.reloader.watch(this.#security?.files ?? [], () => this.#readFiles());
  }

  /**
   * Switches to the access settings of `config`. {@link reload} then checks the connected clients.
   * @throws ConfigError if an authenticator is unusable; the old settings stay in use
   */
  async use(inUse: Config, config: Config): Promise<void> {
    this.checkRuleSets(config);
    try {
      const hasStore = config.authenticators.some(({ type }) => type === 'store');
      if (hasStore && config.storage.dataDir === undefined) {
        throw new Error('type "store" needs storage.dataDir, which takes a restart');
      }
      if (config.acl.store && config.storage.dataDir === undefined) {
        throw new Error('acl.store needs storage.dataDir, which takes a restart');
      }
      if (this.#security !== null) await this.#security.use(config);
      else if (hasSecurity(config)) this.#adopt(await this.#firstSecurity(inUse, config));
    } catch (error) {
      throw new ConfigError([{ place: 'authenticators', message: (error as Error).message }]);
    }
    const { log } = this.#front;
    const known = accessWarnings(inUse);
    for (const warning of accessWarnings(config)) if (!known.includes(warning)) log.warn(warning);
    const hooks = accessHooks(config.auth, this.#security, log, systemClock, this.#note);
    Object.assign(this.hooks, { authenticate: undefined, isStillWelcome: undefined }, hooks);
    this.#attributes = config.attributes;
    Object.assign(this.hooks, attributeHook(config.attributes, this.#security));
    this.watch();
  }

  /**
   * Reloads the password and rule files, disconnects the clients that are shut out now, and logs
   * the outcome. It also asks other sources again about their clients.
   * @returns the errors of the unusable files
   */
  async reload(): Promise<readonly string[]> {
    this.#watch?.look();
    const errors = await this.#readFiles();
    await this.#security?.rechecks.request();
    return errors;
  }

  /** Reports the answer that a client would get now, and the deciding authenticator or rule. */
  async explain(
    question: Question,
    config: Config,
    draftRuleSets?: RuleSetChanges,
  ): Promise<Explanation> {
    const [{ explain }, { Security }] = await Promise.all([
      import('./dry-run/explain.ts'),
      import('./security.ts'),
    ]);
    const broker = this.#broker();
    const security = this.#security ?? (await Security.open(config));
    const isOpen = config.auth.sessionTakeover === 'any-user';
    const session = isOpen ? undefined : broker.inspector.session(clientKey(question.client));
    const draft = draftRuleSets && security.draft(await this.#ruleSetsAfter(draftRuleSets));
    return explain(security, question, session?.owner, draft, broker);
  }

  close(): void {
    this.#isClosed = true;
    this.#front.faults.delete(this.#faultKey);
    this.#watch?.close();
  }

  /** Starts from the settings in use, so that `Security` sees what changes about the listeners. */
  async #firstSecurity(inUse: Config, config: Config): Promise<Security> {
    const security = await (await import('./security.ts')).Security.open(inUse);
    if (this.#userTable !== null) await security.openUsers(this.#userTable);
    if (this.#ruleSets !== null) security.useRuleSets(this.#ruleSets);
    await security.use(config);
    return security;
  }

  /** A copy of the rule sets with `changes`. It is built in steps, so that clients are served meanwhile. */
  async #ruleSetsAfter(changes: RuleSetChanges): Promise<RuleIndex> {
    const copy = new (await import('@godwit/auth/internal')).RuleIndex();
    const names = new Set([...(this.#ruleSets?.names() ?? []), ...changes.keys()]);
    for (const [at, name] of [...names].entries()) {
      if ((at + 1) % ruleSetsAtOnce === 0) await new Promise<void>(next => systemClock.defer(next));
      copy.set(name, changes.get(name) ?? this.#ruleSets!.rulesOf(name));
    }
    return copy;
  }

  async #userImpact(): Promise<UserImpact> {
    const { UserImpact } = await import('./dry-run/user-impact.ts');
    return new UserImpact(this.#broker(), this.#security!, this.#attributes);
  }

  #adopt(security: Security | null): void {
    this.#security = security;
    security?.rechecks.start(this.#broker, this.#front);
    security?.onUserChange((names, removed) => {
      for (const [name, attributes] of removed ?? []) this.#removedUsers.set(name, { attributes });
      this.#changedUsers.push(names);
      return this.#nowOrLater(() => this.#checkChangedUsers());
    });
  }

  async #checkChangedUsers(): Promise<void> {
    const names = this.#changedUsers.splice(0).flat();
    for (let at = 0; at < names.length; at += usersAtOnce) {
      if (at > 0) await new Promise<void>(next => systemClock.defer(next));
      await this.#reauthorize(names.slice(at, at + usersAtOnce));
    }
  }

  async #nowOrLater(check: () => Promise<void>): Promise<void> {
    if (this.#postponed === null) await check();
    else this.#postponed.push(check);
  }

  async #readFiles(): Promise<readonly string[]> {
    const { log, faults } = this.#front;
    const security = this.#security;
    const changesOf =
      security && this.onFileChanges && (await import('./file-changes.ts')).watchFiles(security);
    const errors = (await security?.reload()) ?? [];
    for (const error of errors) log.error('users or rules stay as they were', { error });
    if (errors.length === 0 || this.#isClosed) faults.delete(this.#faultKey);
    else
      faults.set(
        this.#faultKey,
        `a user or rule file is unusable, so users or rules stay as they were: ${errors.join('; ')}`,
      );
    const disconnected = await this.#broker().reauthorize();
    await this.warnOfDoubts();
    if (changesOf) this.onFileChanges?.(await changesOf());
    if ((this.#security !== null && errors.length === 0) || disconnected > 0) {
      log.info('users and rules were read again', { disconnected });
    }
    return errors;
  }

  /** Rechecks the connections of users whose records have changed. */
  async #reauthorize(usernames: readonly string[]): Promise<void> {
    const names = new Set<string | undefined>(usernames);
    await (await this.#userImpact()).renewLogins(names);
    const disconnected = await this.#broker().reauthorize(
      ({ username, peerCertificate }) =>
        names.has(username) || names.has(peerCertificate?.commonName),
    );
    this.#revoke(usernames);
    const { log } = this.#front;
    if (names.size === 1) log.info('a user was changed', { username: usernames[0], disconnected });
    else log.info('users were changed', { count: names.size, disconnected });
  }

  /** Removes what disabled and removed users have left behind. */
  #revoke(usernames: readonly string[]): void {
    const broker = this.#broker();
    const security = this.#security!;
    const users = usernames.map(name => security.users?.get(name));
    const removed = usernames.filter((_, at) => users[at] === undefined);
    // A certificate or a token may still let a removed name in. Its sessions then stay its own.
    const gone = new Set(removed.filter(name => !security.mayAccept(name)));
    const lastRecords = new Map(removed.map(name => [name, this.#removedUsers.get(name)]));
    for (const name of usernames) this.#removedUsers.delete(name);
    const disabled = usernames.filter((_, at) => users[at]?.disabled);
    const silenced = new Set<string | undefined>([...gone, ...disabled]);
    // A namesake in another tenant keeps its will and its presence record.
    const { tenants } = security;
    const isIn = (name: string, mountPoint: string | undefined): boolean =>
      tenants.mayHave(
        (security.users?.get(name) ?? lastRecords.get(name))?.attributes ?? {},
        mountPoint,
      );
    if (silenced.size > 0)
      broker.discardWills(one => silenced.has(one.username) && isIn(one.username!, one.mountPoint));
    // Otherwise a later user of the same name would get the messages that wait.
    if (gone.size > 0) broker.endSessionsOf(gone);
    for (const name of removed) broker.forgetPresenceOf(name, one => isIn(name, one));
  }
}

/** Imports the security code only if authenticators or rules are configured. */
export async function securityOf(config: Config): Promise<Security | null> {
  if (!hasSecurity(config)) return null;
  const { Security } = await import('./security.ts');
  return Security.open(config);
}

/** Warns of authenticators that let in too much, and of reachable listeners at which nobody can log in. */
export function warnOfAccess(config: Config, log: Log): void {
  const { listeners, authenticators, auth } = config;
  for (const warning of accessWarnings(config)) log.warn(warning);
  if (authenticators.length > 0 || auth.allowAnonymous === 'always') return;
  for (const { type, host, port, allowAnonymous } of listeners) {
    if (type === 'unix' || isLoopback(host) || allowAnonymous === 'always') continue;
    log.warn('clients of other machines are refused; see [[authenticators]]', { host, port });
  }
}
