/**
 * Keeps a running broker's authenticators and rules up to date with the configuration and their
 * files, and disconnects the clients that a change shuts out.
 */
import type { Explanation, Question, RuleImpact } from '@godwit/admin';
import type { AclRule, UserTable } from '@godwit/auth';
import type { Broker, Hooks, RefusalLog } from '@godwit/broker';
import { systemClock } from '@godwit/runtime';
import type { Config } from '../config/config.ts';
import { ConfigError } from '../config/config-error.ts';
import { hasSecurity } from '../config/live-keys.ts';
import type { FrontEnd } from '../listeners/front-end.ts';
import type { Log } from '../log/log.ts';
import { isLoopback } from '../loopback.ts';
import type { FileWatch } from '../reload/file-watch.ts';
import type { Security } from './security.ts';
import { accessHooks, serverHooks } from './server-hooks.ts';

export class AccessControl {
  /** The broker's hooks. A reload changes them in place, because the broker holds this object. */
  readonly hooks: Hooks;
  readonly #front: FrontEnd;
  readonly #broker: () => Broker;
  readonly #note: RefusalLog['note'] = (...noted) => this.#broker().refusals.note(...noted);
  #security: Security | null = null;
  /** The stored users; null without a data directory, and until it is read. */
  #userTable: UserTable | null = null;
  #storedRules: readonly AclRule[] = [];
  #watch: FileWatch | null = null;

  /** @param security null where there are neither authenticators nor rules */
  constructor(config: Config, security: Security | null, front: FrontEnd, broker: () => Broker) {
    this.#front = front;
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
  }

  /** Replaces the rules of the rule sets, and disconnects the clients that are shut out now. */
  async useStoredRules(rules: readonly AclRule[]): Promise<void> {
    const old = this.#storedRules;
    if (rules.length === old.length && rules.every((rule, at) => rule === old[at])) return;
    this.#storedRules = rules;
    this.#security?.useStoredRules(rules);
    const disconnected = await this.#broker().reauthorize();
    this.#front.log.info('rule sets are in force', { rules: rules.length, disconnected });
  }

  /** What the connected clients would lose if the rule sets had `rules`. */
  async impactOf(rules: readonly AclRule[]): Promise<RuleImpact> {
    const security = this.#security;
    if (security === null) return { disconnected: 0, affected: 0, clients: [] };
    const { ruleImpact } = await import('./rule-impact.ts');
    return ruleImpact(this.#broker(), security, security.draft(rules));
  }

  /** Starts to watch the password and rule files. */
  watch(): void {
    this.close();
    this.#watch = this.#front.reloader.watch(this.#security?.files ?? [], () => this.#readFiles());
  }

  /**
   * Switches to the access settings of `config`. {@link reload} then checks the connected clients.
   * @throws ConfigError if an authenticator is unusable; the old settings stay in use
   */
  async use(inUse: Config, config: Config): Promise<void> {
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
    const hooks = accessHooks(config.auth, this.#security, log, systemClock, this.#note);
    Object.assign(this.hooks, { authenticate: undefined, isStillWelcome: undefined }, hooks);
    this.watch();
  }

  /**
   * Reloads the password and rule files, disconnects the clients that are shut out now, and logs
   * the outcome.
   * @returns the errors of the unusable files
   */
  reload(): Promise<readonly string[]> {
    this.#watch?.look();
    return this.#readFiles();
  }

  /** Reports the answer that a client would get now, and the deciding authenticator or rule. */
  async explain(
    question: Question,
    config: Config,
    storedRules?: readonly AclRule[],
  ): Promise<Explanation> {
    const [{ banned, closedTopic, explain }, { Security }] = await Promise.all([
      import('./explain.ts'),
      import('./security.ts'),
    ]);
    const { client } = question;
    const ban = question.question === 'connect' ? this.#broker().banOf(client) : undefined;
    if (ban !== undefined) return banned(ban.reason);
    if (question.question === 'publish' && this.#broker().isClosedTopic(question.topic)) {
      return closedTopic(question.topic);
    }
    const security = this.#security ?? (await Security.open(config));
    const isOpen = config.auth.sessionTakeover === 'any-user';
    const session = isOpen ? undefined : this.#broker().inspector.session(client.clientId);
    return explain(security, question, session?.owner, storedRules && security.draft(storedRules));
  }

  close(): void {
    this.#watch?.close();
  }

  /** Starts from the settings in use, so that `Security` sees what changes about the listeners. */
  async #firstSecurity(inUse: Config, config: Config): Promise<Security> {
    const security = await (await import('./security.ts')).Security.open(inUse);
    if (this.#userTable !== null) await security.openUsers(this.#userTable);
    security.useStoredRules(this.#storedRules);
    await security.use(config);
    return security;
  }

  #adopt(security: Security | null): void {
    this.#security = security;
    security?.onUserChange(names => this.#reauthorize(names));
  }

  async #readFiles(): Promise<readonly string[]> {
    const { log, faults } = this.#front;
    const errors = (await this.#security?.reload()) ?? [];
    for (const error of errors) log.error('users or rules stay as they were', { error });
    if (errors.length === 0) faults.delete('security');
    else faults.set('security', `users or rules stay as they were: ${errors.join('; ')}`);
    const disconnected = await this.#broker().reauthorize();
    if ((this.#security !== null && errors.length === 0) || disconnected > 0) {
      log.info('users and rules were read again', { disconnected });
    }
    return errors;
  }

  /** Rechecks the connections of users whose records have changed. */
  async #reauthorize(usernames: readonly string[]): Promise<void> {
    const names = new Set<string | undefined>(usernames);
    const disconnected = await this.#broker().reauthorize(client => names.has(client.username));
    for (const name of usernames) {
      if (this.#security?.users?.get(name) === undefined) this.#broker().forgetPresenceOf(name);
    }
    const { log } = this.#front;
    if (names.size === 1) log.info('a user was changed', { username: usernames[0], disconnected });
    else log.info('users were changed', { count: names.size, disconnected });
  }
}

/** Imports the security code only if authenticators or rules are configured. */
export async function securityOf(config: Config): Promise<Security | null> {
  if (!hasSecurity(config)) return null;
  const { Security } = await import('./security.ts');
  return Security.open(config);
}

/** Warns of listeners that other machines can reach, although none of their clients can log in. */
export function warnOfClosedListeners({ listeners, authenticators, auth }: Config, log: Log): void {
  if (authenticators.length > 0 || auth.allowAnonymous === 'always') return;
  for (const { type, host, port, allowAnonymous } of listeners) {
    if (type === 'unix' || isLoopback(host) || allowAnonymous === 'always') continue;
    log.warn('clients of other machines are refused; see [[authenticators]]', { host, port });
  }
}
