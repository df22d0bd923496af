/** Opens the configured authenticators, and tells which users they have. */
import { setMaxListeners } from 'node:events';
import { isDeepStrictEqual } from 'node:util';
import type { PasswordFileUsers } from '@godwit/admin';
import {
  type Authenticator,
  CertificateAuthenticator,
  Gate,
  PasswordAuthenticator,
} from '@godwit/auth';
import { PasswordFile, UserStore } from '@godwit/auth/internal';
import type { RemoteSettings } from '@godwit/remotes';
import type { AuthConfig, AuthenticatorConfig } from '../../config/config.ts';
import { digestOfFiles } from '../../reload/file-watch.ts';
import { openAuthenticator } from './open-authenticator.ts';

export type FileUsers = ReadonlyMap<string, ReadonlyMap<string, { readonly hash: string }>>;

/** An authenticator with the settings that it was opened from. */
export interface Opened {
  readonly config: AuthenticatorConfig;
  /** Hash of the files that it reads only when it is opened. */
  readonly digest: string;
  /** The database of an authenticator of the type `sql`. */
  readonly remote: RemoteSettings | undefined;
  readonly authenticator: Authenticator;
}

export class AuthenticatorSet {
  readonly store: UserStore;
  /** The authenticators in use, in the order of the configuration. */
  opened: readonly Opened[] = [];
  readonly #gate: Gate;
  readonly #closing = new AbortController();

  constructor({ checksMax, checksWaitingMax }: AuthConfig) {
    // Each request to another service listens to the signal.
    setMaxListeners(0, this.#closing.signal);
    this.#gate = new Gate({ runningMax: checksMax, waitingMax: checksWaitingMax });
    this.store = new UserStore(this.#gate);
  }

  /**
   * Reuses an open authenticator if its settings and secrets are unchanged. A password file always
   * keeps its authenticator, because the logins that it has accepted follow the file through it.
   */
  async open(
    config: AuthenticatorConfig,
    remote: Opened['remote'],
    timeoutMs: number,
  ): Promise<Opened> {
    const { onError } = config;
    const digest = digestOfFiles(filesReadOnce(config));
    const same = this.opened.find(one =>
      config.type === 'password' && one.config.type === 'password'
        ? one.config.file === config.file
        : one.digest === digest &&
          isDeepStrictEqual(one.remote, remote) &&
          isDeepStrictEqual({ ...one.config, onError }, config),
    );
    const authenticator =
      same?.authenticator ??
      (await openAuthenticator(
        config,
        this.#gate,
        this.store,
        timeoutMs,
        this.#closing.signal,
        remote,
      ));
    return { config, digest, remote, authenticator };
  }

  /** Puts these authenticators in use. */
  use(opened: readonly Opened[]): void {
    this.opened = opened;
    for (const { config, authenticator } of opened) {
      const users = authenticator instanceof PasswordAuthenticator && authenticator.users;
      if (users instanceof PasswordFile) users.skipsInvalid = config.skipInvalidLines ?? false;
    }
  }

  close(): void {
    this.#closing.abort();
    this.store.close();
  }

  /** Whether one of `all` has a user name; undefined if only a login could tell. */
  has(all: readonly Authenticator[], username: string | undefined): boolean | undefined {
    const answers = all.map(one => {
      if (one instanceof CertificateAuthenticator && one.issuedOnly && this.store.isOpen)
        return Boolean(username && this.store.find(username)?.record.certificates?.length);
      if (!(one instanceof PasswordAuthenticator)) return undefined;
      if (username === undefined) return false;
      if (one.users === this.store && !this.store.isOpen) return undefined;
      return one.users.find(username) !== undefined;
    });
    return answers.includes(true) || (answers.includes(undefined) ? undefined : false);
  }

  /** The users of each authenticator `password`. */
  get passwordFiles(): readonly PasswordFileUsers[] {
    const storeAt = this.opened.find(({ config }) => config.type === 'store')?.config.listeners;
    return this.opened.flatMap(({ config: { file, listeners }, authenticator }) => {
      if (file === undefined || !(authenticator instanceof PasswordAuthenticator)) return [];
      const { users } = authenticator;
      const sharesListener = listeners?.some(name => storeAt?.includes(name) ?? true) ?? true;
      const has = (name: string): boolean => users.find(name) !== undefined;
      return [{ file, sharesListener, has, names: () => users.byName!.keys() }];
    });
  }

  /** The users of the password files as they are now, by file and name. */
  fileUsers(): FileUsers {
    return new Map(
      this.opened.flatMap(({ config: { file }, authenticator }) =>
        file !== undefined && authenticator instanceof PasswordAuthenticator
          ? [[file, authenticator.users.byName!] as const]
          : [],
      ),
    );
  }

  /** The files that the authenticators read. */
  get files(): string[] {
    return this.opened
      .flatMap(({ config }) => [
        config.file,
        config.secretFile,
        config.keyFile,
        ...filesReadOnce(config),
      ])
      .filter(file => file !== undefined);
  }
}

function filesReadOnce({ bearerFile, bindPasswordFile, ca }: AuthenticatorConfig): string[] {
  return [bearerFile, bindPasswordFile, ca].filter(file => file !== undefined);
}
