/**
 * Authenticates the users of a list by the password in CONNECT or by SCRAM. An unknown name is
 * checked against a decoy, so that it takes as long as a known name.
 */
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { AuthMethod, ConnectRequest } from '@godwit/broker';
import { addressPrefixOf } from '@godwit/broker/internal';
import { ReasonCode } from '@godwit/protocol';
import { type Random, systemRandom } from '@godwit/runtime';
import { Identity } from '../acl/identity.ts';
import type { Allowed, Authenticator, LoginAttempt, Verdict } from '../chain/authenticator.ts';
import type { Gate, GateAttempt } from '../chain/gate.ts';
import { because, type VerdictReason } from '../chain/verdict-reason.ts';
import { type ScramCredential, type ScramHash, scramHashes } from '../scram/scram-credential.ts';
import { type ScramOptions, scramMethod } from '../scram/scram-method.ts';
import { PasswordChecker } from './password-checker.ts';
import type { User } from './user-file.ts';
import { PasswordFile, type UserList } from './user-list.ts';

const noPassword: Verdict = { verdict: 'ignore', ...because('no-password', {}) };
const unknown: Verdict = { verdict: 'ignore', ...because('unknown-user', {}) };
const wrong: Verdict = { verdict: 'deny', ...because('wrong-password', {}) };

export class PasswordAuthenticator implements Authenticator {
  readonly name: string;
  readonly authMethods: readonly AuthMethod[];
  readonly users: UserList;
  readonly #checker: PasswordChecker;

  /**
   * Creates an authenticator for a password file.
   * @param gate limits concurrent checks
   * @param skipsInvalid skip the lines that are not valid, as Mosquitto does
   * @throws Error if the file cannot be read, FileFaultError if it cannot be parsed
   */
  static async open(
    file: string,
    gate: Gate,
    random: Random = systemRandom,
    skipsInvalid = false,
  ): Promise<PasswordAuthenticator> {
    const users = new PasswordFile(file, skipsInvalid);
    const authenticator = new PasswordAuthenticator(users, gate, random);
    await authenticator.reload();
    return authenticator;
  }

  /** @param gate limits concurrent password checks */
  constructor(users: UserList, gate: Gate, random: Random = systemRandom) {
    this.name = users.name;
    this.#checker = new PasswordChecker(gate, random.bytes(32));
    this.users = users;
    const names = Object.keys(scramHashes) as ScramHash[];
    this.authMethods = names.map(hash => this.#scram(hash, random));
  }

  async reload(): Promise<void> {
    await this.users.reload?.();
  }

  async authenticate(
    { username, password, remoteAddress, clientId }: ConnectRequest,
    attempt?: LoginAttempt,
  ): Promise<Verdict> {
    if (username === undefined || password === undefined) return noPassword;
    const user = this.users.find(username);
    const from = addressPrefixOf(remoteAddress);
    if (user === undefined) {
      const decoy = this.users.decoy(username);
      if (decoy === undefined) return unknown;
      const check = (timed?: GateAttempt): Promise<void> =>
        this.#checker.pretend(decoy, password, from, timed);
      if (attempt?.postponeDecoy) attempt.postponeDecoy(check);
      else await check(attempt);
      return unknown;
    }
    const matched = await this.#checker.match(passwordsOf(user), password, from, attempt);
    if (matched === undefined) return wrong;
    const reason = whyRefused(user, clientId);
    if (reason !== null)
      return { verdict: 'deny', reasonCode: ReasonCode.notAuthorized, ...reason };
    return {
      verdict: 'allow',
      ...this.#known(username, { ...user, hash: matched.hash }, clientId),
    };
  }

  /**
   * Live views of the user's rights and validity, which follow later changes to the list.
   * @param user has the hash of the password that the client has used
   * @param now returns the user as it is at the time of the call
   */
  #known(
    username: string,
    user: User | undefined,
    clientId: string,
    now = this.users.follow?.(username) ?? (() => this.users.find(username)),
  ): Omit<Allowed, 'verdict'> {
    const { hash, attributes } = user ?? {};
    const live = {
      groups: () => now()?.groups ?? [],
      stillHolds: () => {
        const current = now();
        if (current === undefined || !passwordsOf(current).some(one => one.hash === hash))
          return false;
        // Sessions and mount points hold copies of the attributes, so the login must be renewed.
        return (
          whyRefused(current, clientId) === null &&
          isDeepStrictEqual(current.attributes, attributes)
        );
      },
    };
    if (!this.users.hasRights) return live;
    const revision = (): User | null => {
      const current = now();
      return current === undefined || current.disabled ? null : current;
    };
    const oldPasswordUntilMs = (): number | undefined => {
      const old = now()?.old?.();
      return old?.passwords.some(one => one.hash === hash) ? old.untilMs : undefined;
    };
    const renewed = (draft?: object): Identity => {
      const next = draft ? () => draft as User : now;
      const known = this.#known(username, { ...next()!, hash: hash! }, clientId, next);
      return new Identity({ source: this.name, ...known });
    };
    return { ...live, ...(attributes && { attributes }), revision, oldPasswordUntilMs, renewed };
  }

  /**
   * Options for the fake salts of unknown users. The secret derives from a real user's hash, so it
   * is as secret as that hash and, like real salts, survives a restart.
   */
  #decoyOptions(random: Random): ScramOptions {
    const one = this.users.decoy('');
    if (one === undefined) return { random };
    const secret = createHash('sha256').update(one.hash).digest();
    const iterations = one.scram?.credential.iterations;
    return { random, secret, ...(iterations !== undefined && { iterations }) };
  }

  #scram(hash: ScramHash, random: Random): AuthMethod {
    const userOf = (username: string): User | undefined => {
      const user = this.users.find(username);
      const found = user && passwordsOf(user).find(({ scram }) => scram?.hash === hash);
      return found && { ...user, hash: found.hash, scram: found.scram };
    };
    const lookup = (username: string): ScramCredential | undefined =>
      userOf(username)?.scram?.credential;
    return {
      name: `SCRAM-${hash}`,
      begin: request => {
        const exchange = scramMethod(hash, lookup, this.#decoyOptions(random)).begin(request);
        return {
          next: async data => {
            const step = await exchange.next(data);
            if (step.reasonCode !== 0) return step;
            const known = this.#known(step.username, userOf(step.username), request.clientId);
            return { ...step, identity: new Identity({ source: this.name, ...known }) };
          },
        };
      },
    };
  }
}

function passwordsOf(user: User): readonly User[] {
  return [user, ...(user.old?.()?.passwords ?? [])];
}

/** Why a user with the right password is refused; null if the user may connect. */
export function whyRefused(user: User, clientId: string): VerdictReason | null {
  if (user.disabled) return because('user-disabled', {});
  if ((user.clientId ?? clientId) === clientId) return null;
  return because('wrong-client-id', { clientId: user.clientId! });
}
