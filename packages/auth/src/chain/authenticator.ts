/** The interface of an authenticator in a chain, and its possible verdicts. */
import type {
  AuthMethod,
  Awaitable,
  ClientInfo,
  ConnectRequest,
  RefusalCode,
} from '@godwit/broker';
import type { IdentityOptions } from '../acl/identity.ts';
import type { GateAttempt } from './gate.ts';
import type { VerdictReason } from './verdict-reason.ts';

/** The client is authenticated. */
export interface Allowed extends Omit<IdentityOptions, 'source' | 'isAnonymous'> {
  readonly verdict: 'allow';
  /** The authenticated user name, if it differs from the one in CONNECT. */
  readonly username?: string;
  /** Wall time in milliseconds at which the authentication expires; undefined: never. */
  readonly expiresAtMs?: number | undefined;
}

/** Refuses the client without asking further authenticators. */
export interface Denied extends VerdictReason {
  readonly verdict: 'deny';
  /** 0x86, bad user name or password, by default. */
  readonly reasonCode?: RefusalCode;
  /** The attributes that are proved despite the refusal, such as the claims of an expired token. */
  readonly attributes?: Readonly<Record<string, string>> | undefined;
}

/** This authenticator does not know the client, so the next one is asked. */
export interface Ignored extends VerdictReason {
  readonly verdict: 'ignore';
}

export type Verdict = Allowed | Denied | Ignored;

/** A login, as the chain passes it to each authenticator. */
export interface LoginAttempt extends GateAttempt {
  /**
   * Takes a check that makes an unknown name as slow as a wrong password. The chain runs one such
   * check, and only if no other authenticator has the name.
   */
  postponeDecoy?(check: (attempt?: GateAttempt) => Promise<unknown>): void;
}

export interface Authenticator {
  /** The name in logs, such as `password /etc/godwit/users`. */
  readonly name: string;
  /** Enhanced authentication methods that use the same users or keys. */
  readonly authMethods?: readonly AuthMethod[];
  /** Returns a verdict, or rejects if the authenticator cannot decide. */
  authenticate(request: ConnectRequest, attempt?: LoginAttempt): Awaitable<Verdict>;
  /**
   * Asks again, without a password, about a client that has signed in. Rejects if the source fails.
   * Groups, attributes and rules that the verdict leaves out stay as they are.
   * @param loginName the user name in CONNECT, which the login may have replaced
   */
  recheck?(client: ClientInfo, loginName: string | undefined): Promise<Verdict>;
  /** Evicts the cached verdicts about a user. */
  forget?(username: string): void;
  /**
   * Reloads the authenticator's files.
   * @throws Error if a file is unusable; the previous data stays in use
   */
  reload?(): Promise<void>;
}
