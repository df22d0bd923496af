/**
 * Limits how long hooks may take, and reports their errors. It never ends a connection: each
 * handler decides what a failed hook means for its packet.
 */
import { ReasonCode } from '@godwit/protocol';
import {
  callGuarded,
  type DatelessClock,
  errorText,
  isThenable,
  timeoutAfter,
  warnOnce,
} from '@godwit/runtime';
import { countLimitHit } from '../metrics/limit-hits.ts';
import type { Metrics } from '../metrics/metrics.ts';
import type { Limits } from '../settings/limits.ts';
import { hookClient } from './hook-arguments.ts';
import type { Awaitable, ClientInfo } from './hook-types.ts';
import type { AsyncHooks } from './hooks.ts';

const hookFailed = ReasonCode.implementationSpecificError;

/** Stands in for the client when an error concerns no connection. */
const noClient: ClientInfo = {
  clientId: '',
  username: undefined,
  protocolVersion: 5,
  remoteAddress: '',
  remotePort: 0,
};

/** A hook's work that may wait in a queue. Its timeout starts again after each wait. */
interface Queued {
  readonly sinceWaitMs: number;
  /** The client has left before its turn, so the hook is not to blame for a timeout. */
  readonly hasLeftQueue: boolean;
}

export class HookRunner {
  /** Counts calls of `Broker.reauthorize`. An answer that was pending across one may be stale. */
  rulesVersion: number = 0;
  /** The monotonic time of the last such call. */
  rulesChangedAtMs: number = Number.NEGATIVE_INFINITY;
  readonly #hooks: AsyncHooks;
  readonly #clock: DatelessClock;
  readonly #limits: Limits;
  readonly #metrics: Metrics;
  /** For each pending answer, the function that gives up on it. */
  readonly #pending: Set<() => void> = new Set();
  #isStopped = false;
  /** True while `onProtocolError` runs. */
  #isReporting = false;

  constructor(hooks: AsyncHooks, clock: DatelessClock, limits: Limits, metrics: Metrics) {
    this.#hooks = hooks;
    this.#clock = clock;
    this.#limits = limits;
    this.#metrics = metrics;
  }

  /** True once the broker has ended. Answers must not change its state after that. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  /**
   * Returns a direct answer unchanged. Any thenable becomes a native promise, which resolves with
   * `fallback` after `limits.hookTimeoutMs` or when the broker ends.
   */
  withinTime<T, Fallback>(
    answer: Awaitable<T>,
    fallback: Fallback,
    queued?: Queued,
  ): Awaitable<T | Fallback> {
    return isThenable(answer) ? this.#race(Promise.resolve(answer), fallback, queued) : answer;
  }

  /** Reports a rejection of `result`, the return value of a hook that is not awaited. */
  watch(name: string, client: ClientInfo | null, result: unknown): void {
    if (isThenable(result)) this.notify(name, client, () => result);
  }

  /** Calls a hook that is not awaited, and reports it if it throws or rejects. */
  notify(name: string, client: ClientInfo | null, call: () => unknown): void {
    // An `onProtocolError` that publishes would otherwise loop with a failing `onPublish`.
    if (this.#isReporting) callGuarded(call, error => warnOnce(this, name, error));
    else callGuarded(call, error => this.failed(name, client, error));
  }

  /** Reports the error of the hook `name`. */
  failed(name: string, client: ClientInfo | null, error: unknown): void {
    this.report(client ?? { ...noClient }, hookFailed, error, name);
  }

  /** Counts an error and calls `onProtocolError`. Without that hook, 0x83 is a process warning. */
  report(client: ClientInfo, reasonCode: number, error: unknown, name = 'handling a packet'): void {
    const hooks = this.#hooks;
    this.#metrics.protocolErrors += 1;
    countLimitHit(this.#metrics, reasonCode, error);
    if (!hooks.onProtocolError || this.#isReporting) {
      if (reasonCode === hookFailed) warnOnce(this, name, error);
      return;
    }
    this.#isReporting = true;
    this.notify('onProtocolError', client, () =>
      hooks.onProtocolError?.(hookClient(client), reasonCode, errorText(error)),
    );
    this.#isReporting = false;
  }

  /** Gives up on all pending answers and cancels their timers. */
  stop(): void {
    this.#isStopped = true;
    for (const giveUp of this.#pending) giveUp();
  }

  #race<T, Fallback>(
    answer: Promise<T>,
    fallback: Fallback,
    queued?: Queued,
  ): Promise<T | Fallback> {
    const { promise, resolve, reject } = Promise.withResolvers<T | Fallback>();
    const { hookTimeoutMs } = this.#limits;
    const giveUp = (): void => {
      timer?.cancel();
      this.#pending.delete(giveUp);
      resolve(fallback);
    };
    const onTimeout = (): void => {
      const leftMs = hookTimeoutMs - (queued?.sinceWaitMs ?? hookTimeoutMs);
      if (leftMs > 0) {
        timer = timeoutAfter(this.#clock, leftMs, onTimeout);
        return;
      }
      if (!queued?.hasLeftQueue) this.#metrics.hookTimeouts += 1;
      giveUp();
    };
    let timer = hookTimeoutMs === 0 ? null : timeoutAfter(this.#clock, hookTimeoutMs, onTimeout);
    this.#pending.add(giveUp);
    // Once the promise is settled, `giveUp` only cleans up.
    void answer.then(resolve, reject).then(giveUp);
    if (this.#isStopped) giveUp();
    return promise;
  }
}
