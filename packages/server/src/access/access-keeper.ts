/**
 * Keeps a running broker's authenticators and rules up to date with the configuration and their
 * files, and disconnects the clients that a change shuts out.
 */
import type { Explanation, Question } from '@godwit/admin';
import type { Broker } from '@godwit/broker';
import type { Config } from '../config/config.ts';
import { ConfigError } from '../config/config-error.ts';
import { hasOwnAccess, hasSecurity } from '../config/live-keys.ts';
import type { FrontEnd } from '../listeners/front-end.ts';
import type { Log } from '../log/log.ts';
import { isLoopback } from '../loopback.ts';
import type { FileWatch } from '../reload/file-watch.ts';
import type { Security } from './security.ts';

export class AccessKeeper {
  readonly #security: Security | null;
  readonly #broker: Broker;
  readonly #front: FrontEnd;
  #watch: FileWatch | null = null;

  /** @param security null where there are neither authenticators nor rules */
  constructor(security: Security | null, broker: Broker, front: FrontEnd) {
    this.#security = security;
    this.#broker = broker;
    this.#front = front;
    security?.onUserChange(name => void this.#reauthorize(name));
  }

  /** Starts to watch the password and rule files. */
  watch(): void {
    this.close();
    this.#watch = this.#front.reloader.watch(this.#security?.files ?? [], () => this.#readFiles());
  }

  /** @throws ConfigError if an authenticator is unusable; the old authenticators stay in use */
  async use(config: Config, hasStorage: boolean): Promise<void> {
    const { listeners, authenticators } = config;
    if (this.#security === null) {
      if (!listeners.some(hasOwnAccess) && !authenticators.some(one => one.listeners)) return;
      const message = 'the first access settings of a listener need a restart';
      throw new ConfigError([{ place: 'listeners', message }]);
    }
    const refused = (message: string): ConfigError =>
      new ConfigError([{ place: 'authenticators', message }]);
    if (!hasStorage && authenticators.some(({ type }) => type === 'store')) {
      throw refused('type "store" needs storage.dataDir, which takes a restart');
    }
    await this.#security.use(config).catch(error => {
      throw refused((error as Error).message);
    });
    this.watch();
  }

  /** Reloads the password and rule files, and logs the outcome. */
  reload(): Promise<void> {
    this.#watch?.look();
    return this.#readFiles();
  }

  /** Reports the answer that a client would get now, and the deciding authenticator or rule. */
  async explain(question: Question, config: Config): Promise<Explanation> {
    const [{ banned, explain }, { Security }] = await Promise.all([
      import('./explain.ts'),
      import('./security.ts'),
    ]);
    const { client } = question;
    const ban = question.question === 'connect' ? this.#broker.banOf(client) : undefined;
    if (ban !== undefined) return banned(ban.reason);
    const security = this.#security ?? (await Security.open(config));
    const isOpen = config.auth.sessionTakeover === 'any-user';
    const session = isOpen ? undefined : this.#broker.inspector.session(client.clientId);
    return explain(security, question, session?.owner);
  }

  close(): void {
    this.#watch?.close();
  }

  async #readFiles(): Promise<void> {
    if (this.#security === null) return;
    const { log, faults } = this.#front;
    const errors = await this.#security.reload();
    for (const error of errors) log.error('users or rules stay as they were', { error });
    if (errors.length === 0) faults.delete('security');
    else faults.set('security', `users or rules stay as they were: ${errors.join('; ')}`);
    const disconnected = await this.#broker.reauthorize();
    log.info('users and rules were read again', { disconnected });
  }

  /** Rechecks a user's connections after the user's record has changed. */
  async #reauthorize(username: string): Promise<void> {
    const disconnected = await this.#broker.reauthorize(client => client.username === username);
    this.#front.log.info('a user was changed', { username, disconnected });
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
