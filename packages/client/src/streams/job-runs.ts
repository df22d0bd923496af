/**
 * The handler calls of one worker. The broker sends a job again when the connection breaks or the
 * job's time is up. The worker then waits for the earlier call, and does not repeat one that succeeded.
 */
import type { Awaitable } from '../call-options.ts';
import type { Session } from '../engine/session.ts';
import { MqttError } from '../errors.ts';
import type { Message } from '../message/message.ts';
import { abortWith, throwIfAborted, withResolvers } from '../portable.ts';
import { valuesOf } from '../receiving/feed-routes.ts';

interface Run {
  readonly message: Message;
  readonly controller: AbortController;
  /** Resolves when the handler has ended, with whether it succeeded. */
  readonly ended: PromiseWithResolvers<boolean>;
  /** The signal of a later attempt at the job, which waits for this run until it aborts. */
  awaitedBy?: AbortSignal;
}

/** The broker times a job out first, so that the job's reason says what happened. */
const graceMs = 10;

type Handle = (signal: AbortSignal) => Awaitable<unknown>;

export class JobRuns {
  readonly #session: Session | undefined;
  readonly #unconfirmedMax: number;
  readonly #running: Set<Run> = new Set();
  /** The running calls by the identifier of their job. */
  readonly #byId: Map<string, Run> = new Map();
  /** Jobs that succeeded after they were aborted, oldest first. The broker may send them again. */
  readonly #unconfirmed: Map<string, Message> = new Map();
  /** The `offline` of the latest connection on which a job began, and whether it has resolved. */
  #watched: { readonly offline: unknown; isLost: boolean } | undefined;

  /** @param unconfirmedMax upper bound on the remembered successes that the broker may have missed */
  constructor(session: Session | undefined, unconfirmedMax: number) {
    this.#session = session;
    this.#unconfirmedMax = unconfirmedMax;
  }

  /**
   * Calls `handle`, unless an earlier call for the same job succeeds.
   * @throws MqttError 'timeout' when the job's time is up, even if `handle` ignores its signal
   */
  async run(message: Message, handle: Handle): Promise<void> {
    const controller = new AbortController();
    const seconds = secondsOf(message);
    const { promise, resolve, reject } = withResolvers<void>();
    const timeOut = (): void => {
      const error = new MqttError('timeout', `${seconds * 1000}`);
      abortWith(controller, error);
      reject(error);
    };
    const timer =
      seconds > 0 ? this.#session?.clock.after(seconds * 1000 + graceMs, timeOut) : undefined;
    this.#runOnce(message, handle, controller).then(resolve, reject);
    await promise.finally(() => timer?.cancel());
  }

  async #runOnce(message: Message, handle: Handle, controller: AbortController): Promise<void> {
    const id = idOf(message);
    const earlier = this.#byId.get(id);
    if (earlier && isSameJob(earlier.message, message)) {
      // A handler that never ends must not take all of the worker's slots.
      if (earlier.awaitedBy?.aborted === false)
        throw new Error('an earlier attempt is still running in this worker');
      earlier.awaitedBy = controller.signal;
      abortWith(earlier.controller, new MqttError('aborted', 'the broker has sent the job again'));
      if (await earlier.ended.promise) return;
      throwIfAborted(controller.signal);
      if (this.#session?.ended) throw this.#session.ended;
    }
    const done = this.#unconfirmed.get(id);
    if (done && isSameJob(done, message)) return;
    const run: Run = { message, controller, ended: withResolvers() };
    this.#running.add(run);
    if (id !== '') this.#byId.set(id, run);
    this.#watchConnection();
    try {
      await handle(controller.signal);
      if (id !== '' && controller.signal.aborted) this.#remember(id, message);
      run.ended.resolve(true);
    } finally {
      this.#running.delete(run);
      if (this.#byId.get(id) === run) this.#byId.delete(id);
      run.ended.resolve(false);
    }
  }

  #remember(id: string, message: Message): void {
    const [oldest] = this.#unconfirmed.set(id, message).keys();
    if (this.#unconfirmed.size > this.#unconfirmedMax) this.#unconfirmed.delete(oldest);
  }

  /** Aborts the running calls when the connection is lost, or now if it is lost already. */
  #watchConnection(): void {
    const offline = this.#session?.offline;
    if (offline === undefined) return;
    if (this.#watched?.offline !== offline) {
      const watched = { offline, isLost: false };
      this.#watched = watched;
      void offline.promise.then(() => {
        watched.isLost = true;
        this.#abortAll();
      });
    } else if (this.#watched.isLost) this.#abortAll();
  }

  #abortAll(): void {
    for (const { controller } of this.#running)
      abortWith(controller, new MqttError('connection-lost'));
  }
}

/** The job's identifier, which the broker puts directly before `attempt`; empty if it sent none. */
function idOf({ userProperties }: Message): string {
  return valuesOf(userProperties.slice(-2, -1), 'job-id')[0] ?? '';
}

/** The time for the job, which the broker puts directly before `job-id`; 0 if it sent none. */
function secondsOf({ userProperties }: Message): number {
  const seconds = Number(valuesOf(userProperties.slice(-3, -2), 'work-seconds')[0]);
  return Number.isInteger(seconds) ? seconds : 0;
}

/** A queue that was restored from a backup gives old identifiers to new jobs. */
function isSameJob(a: Message, b: Message): boolean {
  return (
    a.topic === b.topic &&
    a.payload.length === b.payload.length &&
    a.payload.every((byte, i) => byte === b.payload[i])
  );
}
