/**
 * The configured authenticators and access rules, reloaded when the configuration or their files
 * change. They make the decisions at the broker's hooks.
 */

import type { PasswordFileUsers } from '@godwit/admin';
import {
  type Acl,
  type AclRefusal,
  type AclRule,
  type AuthenticatorChain,
  type Authorizer,
  CertificateAuthenticator,
  type ChainDecision,
  Identity,
  identityOf,
  SqlAuthenticator,
  type UserTable,
} from '@godwit/auth';
import {
  allowsByClientId,
  issuedCertificateRefusal,
  RuleIndex,
  type UserStore,
} from '@godwit/auth/internal';
import type {
  AuthMethod,
  ClientInfo,
  ConnectAttempt,
  ConnectRequest,
  Hooks,
  PublishAnswer,
} from '@godwit/broker';
import { filledMountPoint } from '@godwit/broker/internal';
import { ReasonCode } from '@godwit/protocol';
import { isThenable, systemClock } from '@godwit/runtime';
import type { AuthConfig, AuthenticatorConfig, Config, ListenerConfig } from '../config/config.ts';
import { doubtsAbout, readAcl, UnusableFileError } from '../config/files/security-files.ts';
import type { Access } from '../config/live-keys.ts';
import { AccessRules } from './access-rules.ts';
import { AuthenticatorSet, type FileUsers, type Opened } from './logins/authenticator-set.ts';
import { FollowedLogin } from './logins/followed-login.ts';
import {
  allowsAnonymous,
  beginMethod,
  checkNames,
  closedPolicy,
  newPolicy,
  type Policy,
} from './logins/listener-policy.ts';
import { foreignClientId } from './logins/login-refusal.ts';
import { Rechecks } from './logins/rechecks.ts';
import { RefusedClients } from './refused-clients.ts';
import { StoredUsers } from './users/stored-users.ts';
import { UserTenants } from './users/user-tenants.ts';

const waitedOut =
  'it waits for a right that only a new login can bring; allow or remove its forbidden filter or will, or give its authenticator rechecks';

export class Security {
  readonly refusedClients: RefusedClients = new RefusedClients();
  /** The rules of `[acl]`, for listeners without their own. */
  readonly authorizer: Authorizer;
  /** Applies the stored users to the names that other authenticators have verified. */
  readonly storedUsers: StoredUsers = new StoredUsers(
    () => this.users,
    () => this.#auth.storedRights !== false,
    () => this.tenants,
  );
  readonly rechecks: Rechecks;
  /** Replaced whenever the listeners or authenticators change. */
  tenants: UserTenants;
  /** Called for each publish, subscription or delivery that the rules refuse. */
  onRefusal?: (refusal: AclRefusal) => void;
  #auth: AuthConfig;
  readonly #attributes: Config['attributes'];
  readonly #authenticators: AuthenticatorSet;
  readonly #rules: AccessRules;
  readonly #store: UserStore;
  /** The user store's table, from when storage is open until it is loaded; otherwise null. */
  #table: UserTable | null;
  #access: Access;
  /** The policy of each listener by its name; undefined stands for all listeners without a name. */
  #policies: ReadonlyMap<string | undefined, Policy> = new Map();
  /** The chain of each pending login. A reload may have replaced that chain. */
  readonly #deciding = new Map<Promise<ChainDecision>, AuthenticatorChain>();
  /** Mutated in place, because the broker holds a reference to this array. */
  readonly #authMethods: AuthMethod[];

  /** @throws Error when something that the configuration names cannot be used */
  static async open(config: Config): Promise<Security> {
    const security = new Security(config, await readAcl(config.acl));
    await security.use(config);
    return security;
  }

  private constructor({ auth, acl, attributes }: Config, fileRules: Acl | null) {
    this.rechecks = new Rechecks(attributes, systemClock);
    this.#rules = new AccessRules(
      acl,
      fileRules,
      refusal => {
        if (refusal.action !== 'receive') this.refusedClients.add(refusal.client);
        this.onRefusal?.(refusal);
      },
      client => this.#policyOf(client).isUnrestricted(client),
      client => !this.ignoresClientIdRules(client),
    );
    this.authorizer = this.#rules.authorizer;
    this.#auth = auth;
    this.#authenticators = new AuthenticatorSet(auth);
    this.#store = this.#authenticators.store;
    this.#table = null;
    this.#access = { acl, authenticators: [] };
    this.#authMethods = [];
    this.#attributes = attributes;
    this.tenants = new UserTenants(this.#access, attributes);
  }

  /**
   * Switches to other authenticators, rules and listeners, all in one step.
   * An authenticator that stays as it was keeps what it knows.
   *
   * @throws Error when one cannot be used; then all stay
   */
  async use(access: Access): Promise<void> {
    const { listeners = this.#access.listeners ?? [] } = access;
    checkNames(listeners, this.listeners);
    const opened = await Promise.all(
      access.authenticators.map(one => this.#open(one, access.remotes?.[one.remote ?? ''])),
    );
    const useRules = await this.#rules.read(access.acl, listeners);
    await this.#readUsers(access);
    useRules();
    this.#access = { ...access, listeners };
    this.#auth = access.auth ?? this.#auth;
    this.tenants = new UserTenants(this.#access, this.#attributes);
    this.#install(opened);
  }

  /** Replaces the rules of the rule sets. They count only while `acl.store` is set. */
  useStoredRules(rules: readonly AclRule[]): void {
    this.useRuleSets(new RuleIndex(rules));
  }

  /** Like {@link useStoredRules} for an index. Call it again after each change of the index. */
  useRuleSets(index: RuleIndex): void {
    this.#rules.useRuleSets(index);
  }

  /** The rules of `[acl]` as they would be with other stored rules. */
  draft(stored: readonly AclRule[] | RuleIndex): Authorizer {
    return this.#rules.draft(stored);
  }

  /** Authenticates `request` and reports which authenticator decided. */
  async decide(request: ConnectRequest, attempt?: ConnectAttempt): Promise<ChainDecision> {
    const { chain } = this.#policyOf(request);
    const decision = chain.decide(request, attempt);
    this.#deciding.set(decision, chain);
    try {
      return this.storedUsers.decided(request, await this.rechecks.follow(request, decision));
    } finally {
      this.#deciding.delete(decision);
    }
  }

  /** Ends the pending logins. Call it after the broker has closed. */
  close(): void {
    for (const chain of new Set(this.#deciding.values())) chain.close();
    this.rechecks.close();
    this.#authenticators.close();
  }

  /** The rules of the client's listener. */
  authorizerOf(client: ClientInfo): Authorizer {
    return this.#policyOf(client).authorizer;
  }

  /** The rules of `[acl]`, then those of each listener; null if there are none. */
  get rules(): Authorizer['rules'] {
    return this.#rules.all;
  }

  /** Whether an authenticated user may use a client identifier. */
  mayTake(clientId: string, username: string): boolean {
    return this.#auth.clientIds !== 'own' || this.#isOwn(clientId, username);
  }

  /**
   * Whether the client's own rules allow topics by an identifier that may be another user's. Unless
   * `auth.clientIds` is set, those topics do not count.
   */
  ignoresClientIdRules(client: ClientInfo): boolean {
    const { clientId, username = '' } = client;
    // A user's rights are listed for the identifier `%c`, which leaves the variable in the topics.
    if (this.#auth.clientIds !== undefined || clientId === '%c') return false;
    const identity = identityOf(client);
    if (!identity?.rules?.some(allowsByClientId) || this.#isOwn(clientId, username)) return false;
    const stored = identity.isFrom('store') && this.users?.isOpen && this.users.find(username);
    return !stored || stored.clientId !== clientId;
  }

  #isOwn(clientId: string, username: string): boolean {
    // An identifier that the broker assigned cannot belong to another user.
    const [, prefix] = /^(.+)[\da-f]{32}$/.exec(clientId) ?? [];
    const prefixes = this.#access.listeners?.flatMap(one => one.assignedClientIdPrefix ?? []) ?? [];
    if (prefix === 'godwit-' || prefixes.includes(prefix)) return true;
    return clientId === username || clientId.startsWith(`${username}/`);
  }

  /**
   * Whether a client may stay that connected before there was an authenticator or a rule. It must
   * be anonymous, because nobody has checked its name, and its listener must still be known.
   */
  keepsUnchecked(client: ClientInfo): boolean {
    const isKnown = this.#access.listeners?.some(({ name }) => name === client.listener) ?? false;
    return isKnown && !client.username && allowsAnonymous(this.#policyOf(client).anonymous, client);
  }

  /**
   * Whether an authenticator of the client's listener has its user name, or lets it in without one.
   * Undefined without authenticators, and if only a certificate, a token or a service could tell.
   */
  knows(client: ClientInfo): boolean | undefined {
    const { authenticators, anonymous } = this.#policyOf(client);
    const { username } = client;
    if (username === undefined && allowsAnonymous(anonymous, client)) return true;
    return authenticators.length === 0
      ? undefined
      : this.#authenticators.has(authenticators, username);
  }

  /** Whether any authenticator may still accept a user name. */
  mayAccept(username: string): boolean {
    const all = this.#authenticators.opened.map(({ authenticator }) => authenticator);
    return this.#authenticators.has(all, username) !== false;
  }

  /** Whether the client's listener checks passwords against the user store. */
  usesStore(client: ClientInfo): boolean {
    return this.#policyOf(client).authenticators.some(({ name }) => name === this.#store.name);
  }

  /** Whether the client's listener takes user names from certificates. */
  checksCertificates(client: ClientInfo): boolean {
    const { authenticators } = this.#policyOf(client);
    return authenticators.some(one => one instanceof CertificateAuthenticator);
  }

  /** The authenticators that ask a database: those of the client's listener, or else all. */
  databases(client?: ClientInfo): SqlAuthenticator[] {
    const all = client
      ? this.#policyOf(client).authenticators
      : this.#authenticators.opened.map(one => one.authenticator);
    return all.filter(one => one instanceof SqlAuthenticator);
  }

  /** Whether any authenticator accepts certificates that were not issued for a stored user. */
  get takesOtherCertificates(): boolean {
    return this.#access.authenticators.some(one => one.type === 'certificate' && !one.issuedOnly);
  }

  /** The mount point of the client's listener, with its variables; '' for none. */
  mountPointOf({ listener }: ClientInfo): string {
    return this.listeners.find(({ name }) => name === listener)?.mountPoint ?? '';
  }

  /** The tenant of a refused login: the one that its signed token names, or that of the stored user. */
  tenantOfRefused(client: ClientInfo, { steps, attributes }: ChainDecision): string | undefined {
    const listenerMount = this.mountPointOf(client);
    if (attributes !== undefined) {
      const login = { ...client, identity: new Identity({ source: '', attributes }) };
      return (
        filledMountPoint(listenerMount, name => this.tenants.claimsOf(login)[name]) ?? undefined
      );
    }
    const { authenticator, verdict } = steps.at(-1) ?? {};
    if (authenticator !== this.#store.name || verdict !== 'deny') return undefined;
    return this.storedTenantOf(client, listenerMount);
  }

  /** A listener's mount point, filled with the attributes of the stored user of a client's name. */
  storedTenantOf({ username = '' }: ClientInfo, listenerMount: string): string | undefined {
    const { attributes } = (this.users?.isOpen && this.users.get(username)) || {};
    return filledMountPoint(listenerMount, name => attributes?.[name]) ?? undefined;
  }

  get listeners(): readonly ListenerConfig[] {
    return this.#access.listeners ?? [];
  }

  /** The types of the listener's authenticators that may accept the client's user name. */
  loginTypes(client: ClientInfo): AuthenticatorConfig['type'][] {
    const { authenticators } = this.#policyOf(client);
    return this.#authenticators.opened
      .filter(
        ({ authenticator: one }) =>
          authenticators.includes(one) &&
          this.#authenticators.has([one], client.username) !== false,
      )
      .map(({ config }) => config.type);
  }

  /** The user store; null if no authenticator uses it. */
  get users(): UserStore | null {
    return hasStore(this.#access) ? this.#store : null;
  }

  /** The users of each authenticator `password`. */
  get passwordFiles(): readonly PasswordFileUsers[] {
    return this.#authenticators.passwordFiles;
  }

  /** The users of the password files as they are now, by file and name. */
  fileUsers(): FileUsers {
    return this.#authenticators.fileUsers();
  }

  /** The rules of all files. */
  fileRules(): readonly AclRule[] {
    return this.#rules.fileRules();
  }

  /** One sentence for each line of a Mosquitto file that is skipped, or may be misunderstood. */
  async doubts(): Promise<string[]> {
    const { acl, authenticators, listeners = [] } = this.#access;
    const ruleFiles = [acl.mosquittoFile, ...listeners.map(one => one.mosquittoAclFile)];
    const lists = await Promise.all([
      ...authenticators.map(one =>
        one.skipInvalidLines ? doubtsAbout('passwords', one.file!) : [],
      ),
      ...[...new Set(ruleFiles)].map(file => (file ? doubtsAbout('rules', file) : [])),
    ]);
    return lists.flat();
  }

  /** Calls `listener` with the users of the store who are added, changed or removed, and awaits it. */
  onUserChange(listener: Parameters<UserStore['onChanges']>[0]): void {
    this.#store.onChanges(listener);
  }

  /** Sets the user store's table. Rejects if the users cannot be read. */
  async openUsers(table: UserTable): Promise<void> {
    this.#table = table;
    await this.#readUsers(this.#access);
  }

  async #readUsers(access: Access): Promise<void> {
    const table = this.#table;
    if (table === null || !hasStore(access)) return;
    await this.#store.open(table);
    this.#table = null;
  }

  /** The files to watch for changes. */
  get files(): readonly string[] {
    return [...this.#authenticators.files, ...this.#rules.files];
  }

  /** Whether a client with a forbidden will is served without that will. */
  get discardsWills(): boolean {
    return this.#access.acl.forbiddenWill === 'discard';
  }

  /** Whether a forbidden subscription or will is only suspended. */
  suspends(right: 'subscription' | 'will'): boolean {
    const { missingRight, forbiddenWill } = this.#access.acl;
    return missingRight !== 'refuse' && (right === 'subscription' || forbiddenWill === undefined);
  }

  get hooks(): Hooks {
    const orWithoutWill = (answer: PublishAnswer): PublishAnswer =>
      answer === false && this.discardsWills
        ? { reasonCode: ReasonCode.notAuthorized, dropsWill: true }
        : answer;
    const of = (client: ClientInfo): Policy['hooks'] => this.#policyOf(client).hooks;
    return {
      authorizePublish: (client, request) => {
        const answer = of(client).authorizePublish(client, request);
        return isThenable(answer) ? answer.then(orWithoutWill) : orWithoutWill(answer);
      },
      authorizeSubscribe: (client, request) => of(client).authorizeSubscribe(client, request),
      authorizeReceive: client => of(client).authorizeReceive(client),
      waitsForRight: (client, right) => {
        if (!this.suspends(right)) return false;
        // Without that policy, a client would be told a reason code that ends many programs.
        if (this.#auth.unavailablePolicy === 'close') this.rechecks.onWaiting(client);
        return true;
      },
      isStillWelcome: client =>
        this.whyUnwelcome(client) === null && of(client).isStillWelcome(client),
      authMethods: this.#authMethods,
    };
  }

  /** Null if the client's identifier is its own, and its listener still accepts its way in. */
  whyUnwelcome(client: ClientInfo): string | null {
    const { clientId, username } = client;
    const revoked = issuedCertificateRefusal(client, this.users);
    if (revoked !== null) return revoked.why;
    if (FollowedLogin.of(client)?.hasWaitedOut) return waitedOut;
    const identity = identityOf(client);
    const { authenticators, authorizer, anonymous } = this.#policyOf(client);
    if (identity?.isAnonymous) {
      // With authenticators, an unchecked name must not keep the rules of that user.
      const hasName = username !== undefined && authenticators.length > 0 && authorizer.trustsNames;
      return hasName || !allowsAnonymous(anonymous, client) ? 'it now needs a login' : null;
    }
    if (username !== undefined && !this.mayTake(clientId, username))
      return foreignClientId(username);
    if (identity === undefined || authenticators.some(({ name }) => name === identity.source))
      return null;
    return `its listener no longer has the authenticator ${identity.source}`;
  }

  /**
   * Whether a client whose login has ended may succeed with a new one. Its password may only have a
   * new salt, for example, or its user may have moved to another authenticator.
   */
  maySignInAgain(client: ClientInfo): boolean {
    const { clientId, username } = client;
    if (FollowedLogin.of(client)?.isDenied || issuedCertificateRefusal(client, this.users))
      return false;
    if (username === undefined || !this.mayTake(clientId, username)) return false;
    return !this.storedUsers.refuses(client) && this.knows(client) !== false;
  }

  /**
   * Reloads all files. An unusable file leaves its previous contents in force.
   * @returns the errors of the unusable files
   */
  async reload(): Promise<readonly string[]> {
    const faults: string[] = [];
    const attempt = async (read: () => unknown): Promise<void> => {
      try {
        await read();
      } catch (error) {
        const message = error instanceof Error ? error.message : String(error);
        faults.push(error instanceof UnusableFileError ? `the file ${message}` : message);
      }
    };
    // The rules are read first, so that new users never have the old rules for long.
    const changes: (() => void)[] = [];
    for (const reread of this.#rules.rereads(this.#auth))
      await attempt(async () => changes.push(await reread()));
    const ruleFaults = faults.splice(0);
    for (const old of this.#authenticators.opened) {
      await attempt(async () => {
        const fresh = await this.#open(old.config, old.remote);
        if (fresh.authenticator === old.authenticator) await old.authenticator.reload?.();
        else this.#install(this.#authenticators.opened.map(one => (one === old ? fresh : one)));
      });
    }
    for (const change of changes) change();
    return [...faults, ...ruleFaults];
  }

  #policyOf({ listener }: ClientInfo): Policy {
    return this.#policies.get(listener) ?? closedPolicy;
  }

  #open(config: AuthenticatorConfig, remote: Opened['remote']): Promise<Opened> {
    return this.#authenticators.open(config, remote, this.#auth.timeoutMs);
  }

  #install(opened: readonly Opened[]): void {
    this.#authenticators.use(opened);
    this.rechecks.use(opened);
    const named = this.#access.listeners?.filter(({ name }) => name !== undefined) ?? [];
    this.#policies = new Map(
      [undefined, ...named].map(one => [
        one?.name,
        newPolicy(one, opened, { ...this.#access, auth: this.#auth }, this.#rules.of(one)),
      ]),
    );
    const methods = opened.flatMap(({ authenticator }) => authenticator.authMethods ?? []);
    const names = [...new Set(methods.map(({ name }) => name))];
    this.#authMethods.splice(0, this.#authMethods.length, ...names.map(name => this.#method(name)));
  }

  /** A method of enhanced authentication that asks the authenticators of the client's listener. */
  #method(name: string): AuthMethod {
    return this.storedUsers.around({
      name,
      begin: request => beginMethod(this.#policyOf(request), name, request),
    });
  }
}

function hasStore({ authenticators }: Access): boolean {
  return authenticators.some(({ type }) => type === 'store');
}
