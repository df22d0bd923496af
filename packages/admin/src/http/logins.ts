/** Login sessions. A user signs in with a password and is then identified by a cookie. */
import { hash } from 'node:crypto';
import { type Clock, systemRandom } from '@godwit/runtime';
import { Problem } from './problem.ts';
import { RateWindow } from './rate-window.ts';
import type { Scope } from './scope.ts';

export interface AdminUser {
  readonly name: string;
  readonly scopes: readonly Scope[];
  /** Confines the user to reading the tenant with this mount point. */
  readonly mountPoint?: string | undefined;
  /** Verifies the password. Rejects if too many checks run, or with a `status` of 503 and a reason. */
  check(password: string): Promise<boolean>;
  /** Replaces the password durably. Rejects with a `status` of 409 if there is nowhere to store it. */
  setPassword?(password: string): Promise<void>;
}

/** A signed-in user. */
export interface Login {
  readonly name: string;
  readonly scopes: readonly Scope[];
  readonly mountPoint?: string | undefined;
  /** The end of the login by today's calendar. Setting the clock does not change the time left. */
  readonly expiresAtMs: number;
  /** Called when the login ends, for any reason. */
  readonly onEnd: Set<() => void>;
}

/** Upper bound on concurrent logins. A new login then ends the oldest. */
const loginsMax = 256;
const secretBytes = 32;
const windowSeconds = 60;
/**
 * Failed attempts per minute. Many people may share the address of a proxy or an office, so one
 * person's typos count first against that name at that address. The limit by name is the highest, so
 * that a stranger cannot lock a user out.
 */
const attemptsOfPersonMax = 10;
const attemptsOfAddressMax = 50;
const attemptsOfNameMax = 60;
const unknownName = '(unknown)';

export class Logins {
  #users: ReadonlyMap<string, AdminUser>;
  readonly #lifetimeMs: number;
  readonly #clock: Clock;
  /** Open logins by the hash of their secret, oldest first. */
  readonly #open: Map<string, Login>;
  readonly #byPerson: RateWindow;
  readonly #byAddress: RateWindow;
  readonly #byName: RateWindow;

  constructor(users: readonly AdminUser[], lifetimeSeconds: number, clock: Clock) {
    this.#users = new Map(users.map(user => [user.name, user]));
    this.#lifetimeMs = lifetimeSeconds * 1000;
    this.#clock = clock;
    this.#open = new Map();
    const window = { seconds: windowSeconds, what: 'attempts to sign in', clock };
    this.#byPerson = new RateWindow({ ...window, countMax: attemptsOfPersonMax });
    this.#byAddress = new RateWindow({ ...window, countMax: attemptsOfAddressMax });
    this.#byName = new RateWindow({ ...window, countMax: attemptsOfNameMax });
  }

  /** Replaces the users. Logins end unless their user is the same object as before. */
  replaceUsers(users: readonly AdminUser[]): void {
    const before = this.#users;
    this.#users = new Map(users.map(user => [user.name, user]));
    for (const login of [...this.#open.values()]) {
      if (this.#users.get(login.name) !== before.get(login.name)) this.end(login);
    }
  }

  get hasUsers(): boolean {
    return this.#users.size > 0;
  }

  /** The name to log. Unknown names are hidden: they may be a password in the wrong field. */
  shownName(name: string): string {
    return this.#users.has(name) ? name : unknownName;
  }

  /**
   * @returns the login and its cookie secret
   * @throws Problem for wrong credentials or too many attempts
   */
  async begin(
    name: string,
    password: string,
    address: string,
  ): Promise<{ readonly login: Login; readonly secret: string }> {
    const user = await this.#verified(name, password, address);
    if (user === null) throw new Problem(401, 'name or password is wrong');
    const secret = Buffer.from(systemRandom.bytes(secretBytes)).toString('base64url');
    const { scopes, mountPoint } = user;
    const clock = this.#clock;
    const endMs = clock.monotonicMs() + this.#lifetimeMs;
    const login: Login = {
      name,
      scopes,
      mountPoint,
      get expiresAtMs() {
        return clock.wallMs() + Math.floor(endMs - clock.monotonicMs());
      },
      onEnd: new Set(),
    };
    const [oldest] = this.#open.values();
    if (this.#open.size >= loginsMax) this.end(oldest);
    this.#open.set(hashOf(secret), login);
    return { login, secret };
  }

  /**
   * Replaces the password of a signed-in user, and ends that user's other logins. A wrong
   * `oldPassword` counts as a failed sign-in.
   * @throws Problem for a wrong password or too many attempts; any error of `setPassword`
   */
  async changePassword(
    login: Login,
    { oldPassword, newPassword }: Readonly<Record<'oldPassword' | 'newPassword', string>>,
    address: string,
  ): Promise<void> {
    const user = await this.#verified(login.name, oldPassword, address);
    if (user === null) {
      const message = 'This is not your current password.';
      throw Problem.invalid('the current password is wrong', [{ field: 'oldPassword', message }]);
    }
    if (user.setPassword === undefined) throw new Problem(409, 'this password cannot be changed');
    await user.setPassword(newPassword);
    for (const other of [...this.#open.values()]) {
      if (other.name === login.name && other !== login) this.end(other);
    }
  }

  /** The user, or null if name or password is wrong. @throws Problem after too many failures */
  async #verified(name: string, password: string, address: string): Promise<AdminUser | null> {
    const person = `${address} ${name}`;
    this.#byAddress.check(address);
    this.#byPerson.count(person);
    this.#byAddress.count(address);
    this.#byName.count(this.shownName(name));
    const user = this.#users.get(name);
    // Check an unknown name against a real user, so that it takes the same time.
    const checked = user ?? Array.from(this.#users.values())[name.length % this.#users.size];
    const isRight = await checked?.check(password).catch((error: Error & { status?: number }) => {
      const why = error.status === 503 ? error.message : 'too many sign-ins at once';
      throw new Problem(503, `${why}; try again shortly`);
    });
    if (user === undefined || !isRight || user !== this.#users.get(name)) return null;
    this.#byPerson.takeBack(person);
    this.#byAddress.takeBack(address);
    this.#byName.takeBack(name);
    return user;
  }

  /** The login that belongs to `secret`; undefined if it has ended. */
  find(secret: string): Login | undefined {
    const login = this.#open.get(hashOf(secret));
    if (login === undefined || login.expiresAtMs > this.#clock.wallMs()) return login;
    this.end(login);
    return undefined;
  }

  end(login: Login): void {
    for (const [key, one] of this.#open) if (one === login) this.#open.delete(key);
    for (const ended of login.onEnd) ended();
    login.onEnd.clear();
  }
}

function hashOf(secret: string): string {
  return hash('sha256', secret, 'base64');
}
