/**
 * Runs authenticators in order. The first that allows or denies decides, and a client that none of
 * them knows is denied. An authenticator that fails or times out accepts nobody.
 */
import type {
  Awaitable,
  ConnectAttempt,
  ConnectRefusal,
  ConnectRequest,
  RefusalCode,
  Welcome,
} from '@godwit/broker';
import { ReasonCode } from '@godwit/protocol';
import { type Clock, isThenable, systemClock, type Timer, timeoutAfter } from '@godwit/runtime';
import { BoundedMap } from '@godwit/runtime/internal';
import { Identity } from '../acl/identity.ts';
import type { Allowed, Authenticator, Denied, Verdict } from './authenticator.ts';
import { decoyOf } from './decoy.ts';
import { type GateAttempt, GateFullError } from './gate.ts';
import { because, type VerdictReason } from './verdict-reason.ts';

export interface ChainLink {
  readonly authenticator: Authenticator;
  /**
   * What happens when the authenticator fails or times out: 'refuse' (default) refuses the client
   * with 0x88, and 'next' asks the next authenticator.
   */
  readonly onError?: 'refuse' | 'next';
}

export interface AuthenticatorChainOptions {
  readonly links: readonly ChainLink[];
  /**
   * Whether an unknown client without credentials may connect anonymously. Without authenticators,
   * the client may claim any name.
   */
  readonly allowsAnonymous: (request: ConnectRequest) => Awaitable<boolean>;
  /** Milliseconds that one authenticator may take, not counting a wait for its turn; 5,000 by default. */
  readonly timeoutMs?: number;
  readonly clock?: Clock;
}

/** One authenticator's verdict. */
export interface ChainStep extends VerdictReason {
  readonly authenticator: string;
  readonly verdict: Verdict['verdict'] | 'error';
}

export interface ChainDecision {
  readonly answer: true | Welcome | ConnectRefusal;
  /** Each authenticator's verdict, in order. The last verdict decided. */
  readonly steps: readonly ChainStep[];
  /** The authenticator that has accepted the client. Its name may not be unique in the chain. */
  readonly acceptedBy?: Authenticator;
  /** The attributes that a refused client has proved. They name its tenant. */
  readonly attributes?: Denied['attributes'];
}

interface Decoy {
  readonly link: ChainLink;
  readonly check: (attempt: GateAttempt) => Promise<unknown>;
}

const timeoutMsDefault = 5_000;
/** Upper bound on the remembered wrong logins. At the limit, the oldest is forgotten. */
const wrongLoginsMax = 10_000;
const closedMessage = 'the broker is stopping';

export class AuthenticatorChain {
  readonly #links: readonly ChainLink[];
  readonly #allowsAnonymous: (request: ConnectRequest) => Awaitable<boolean>;
  readonly #timeoutMs: number;
  readonly #clock: Clock;
  /** For each check that waits for an authenticator, the function that fails it. */
  readonly #pending = new Set<(error: Error) => void>();
  /** The address and name of each client whose last login was wrong, whether the name exists or not. */
  readonly #wrongLogins = new BoundedMap<string, true>(wrongLoginsMax);
  #isClosed = false;

  constructor(options: AuthenticatorChainOptions) {
    this.#links = options.links;
    this.#allowsAnonymous = options.allowsAnonymous;
    this.#timeoutMs = options.timeoutMs ?? timeoutMsDefault;
    this.#clock = options.clock ?? systemClock;
  }

  async decide(request: ConnectRequest, attempt?: ConnectAttempt): Promise<ChainDecision> {
    const decision = await this.#decide(request, attempt);
    const code = decision.answer === true ? ReasonCode.success : decision.answer.reasonCode;
    const wrong = this.#wrongLogins;
    if (code === ReasonCode.badUserNameOrPassword) wrong.set(loginKey(request), true);
    else if (code === ReasonCode.success && wrong.size > 0) wrong.delete(loginKey(request));
    return decision;
  }

  async #decide(request: ConnectRequest, attempt?: ConnectAttempt): Promise<ChainDecision> {
    const decoys: Decoy[] = [];
    const decision = await this.#ask(request, attempt, decoys);
    const { answer, steps } = decision;
    const isWrong = answer !== true && answer.reasonCode === ReasonCode.badUserNameOrPassword;
    if (!isWrong || decoys.length === 0 || steps.at(-1)?.code === 'wrong-password') return decision;
    const { link, check } = decoyOf(decoys, request.username ?? '')!;
    try {
      await this.#inTime(check, request, attempt);
      return decision;
    } catch (error) {
      return this.#failed(link, error, attempt, [...steps]) ?? decision;
    }
  }

  /** Asks the authenticators in order, and adds the checks that they postpone to `decoys`. */
  async #ask(
    request: ConnectRequest,
    attempt: ConnectAttempt | undefined,
    decoys: Decoy[],
  ): Promise<ChainDecision> {
    const steps: ChainStep[] = [];
    for (const link of this.#links) {
      const { name } = link.authenticator;
      const postponeDecoy = (check: Decoy['check']): void => void decoys.push({ link, check });
      try {
        const verdict = await this.#inTime(
          timed => link.authenticator.authenticate(request, { ...timed, postponeDecoy }),
          request,
          attempt,
        );
        if (verdict.verdict === 'allow') {
          steps.push({ authenticator: name, verdict: 'allow', ...because('known', {}) });
          return { answer: welcome(name, verdict), steps, acceptedBy: link.authenticator };
        }
        const { why, code, facts } = verdict;
        steps.push({
          authenticator: name,
          verdict: verdict.verdict,
          why,
          ...(code && { code, facts }),
        });
        if (verdict.verdict === 'deny') {
          const { reasonCode = ReasonCode.badUserNameOrPassword, attributes } = verdict;
          return { answer: { reasonCode }, steps, ...(attributes && { attributes }) };
        }
      } catch (error) {
        const refusal = this.#failed(link, error, attempt, steps);
        if (refusal !== null) return refusal;
      }
    }
    return this.#unknown(request, steps);
  }

  /** Adds an authenticator's failure to `steps`. @returns null if the next authenticator is asked */
  #failed(
    { authenticator: { name }, onError = 'refuse' }: ChainLink,
    error: unknown,
    attempt: ConnectAttempt | undefined,
    steps: ChainStep[],
  ): ChainDecision | null {
    if (attempt?.isAbandoned()) {
      steps.push({ authenticator: name, verdict: 'ignore', ...because('abandoned', {}) });
      return refused(ReasonCode.serverUnavailable, steps);
    }
    const facts = { error: error instanceof Error ? error.message : String(error) };
    steps.push({
      authenticator: name,
      verdict: 'error',
      ...because('authenticator-failed', facts),
    });
    if (error instanceof GateFullError) return refused(ReasonCode.serverBusy, steps);
    const isFinal = onError === 'refuse' || this.#isClosed;
    return isFinal ? refused(ReasonCode.serverUnavailable, steps) : null;
  }

  /** Refuses pending and future checks, so that their timers do not keep the process alive. */
  close(): void {
    this.#isClosed = true;
    for (const fail of this.#pending) fail(new Error(closedMessage));
  }

  async #unknown(request: ConnectRequest, steps: ChainStep[]): Promise<ChainDecision> {
    const { username, password } = request;
    const claims = username !== undefined || password !== undefined;
    const isAsked = this.#links.length === 0 || !claims;
    const isAllowed = isAsked && (await this.#allowsAnonymous(request));
    const authenticator = 'anonymous';
    if (isAllowed) {
      steps.push({ authenticator, verdict: 'allow', ...because('anonymous-allowed', {}) });
      const identity = new Identity({ source: authenticator, isAnonymous: true });
      const answer = { reasonCode: ReasonCode.success, isAnonymous: true, identity } as const;
      return { answer, steps };
    }
    const reason = because(isAsked ? 'anonymous-refused' : 'unknown-to-all', {});
    steps.push({ authenticator, verdict: 'deny', ...reason });
    return refused(isAsked ? ReasonCode.notAuthorized : ReasonCode.badUserNameOrPassword, steps);
  }

  /** @throws Error if the authenticator fails or times out */
  async #inTime<T>(
    work: (attempt: GateAttempt) => Awaitable<T>,
    request: ConnectRequest,
    attempt: ConnectAttempt | undefined,
  ): Promise<T> {
    if (this.#isClosed) throw new Error(closedMessage);
    const late = Promise.withResolvers<never>();
    let isOver = false;
    let isWaiting = false;
    let timer: Timer | undefined;
    // A check that has waited in a queue gets the full time, or its work would be wasted.
    const restartTimer = (): void => {
      timer?.cancel();
      if (isWaiting) return;
      timer = timeoutAfter(this.#clock, this.#timeoutMs, () => {
        late.reject(new Error(`no answer within ${this.#timeoutMs} ms`));
      });
    };
    const setWaiting = (value: boolean): void => {
      if (isOver) return;
      isWaiting = value;
      restartTimer();
      if (value) attempt?.onWait?.();
      else attempt?.onStart?.();
    };
    try {
      const answer = work({
        isAbandoned: () => isOver || attempt?.isAbandoned() === true,
        wasWrong: this.#wrongLogins.size > 0 && this.#wrongLogins.has(loginKey(request)),
        onWait: () => setWaiting(true),
        onStart: () => setWaiting(false),
      });
      if (!isThenable(answer)) return answer;
      restartTimer();
      this.#pending.add(late.reject);
      return await Promise.race([answer, late.promise]);
    } finally {
      isOver = true;
      this.#pending.delete(late.reject);
      timer?.cancel();
    }
  }
}

function loginKey({ remoteAddress, username = '' }: ConnectRequest): string {
  return [remoteAddress, username.slice(0, 64)].join(' ');
}

function welcome(source: string, allowed: Allowed): Welcome {
  const { verdict: _, username, expiresAtMs, ...known } = allowed;
  return {
    reasonCode: ReasonCode.success,
    ...(username !== undefined && { username }),
    identity: new Identity({ source, ...known }),
    expiresAtMs,
  };
}

function refused(reasonCode: RefusalCode, steps: readonly ChainStep[]): ChainDecision {
  const answer: ConnectRefusal = { reasonCode };
  return { answer, steps };
}
