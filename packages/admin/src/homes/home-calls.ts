/**
 * Calls between homes, as JSON. A call ends within five seconds, unless it is a long one. Once a home
 * has been silent for five seconds, calls to it fail at once until it answers again.
 */
import { type Clock, sleep } from '@godwit/runtime';
import { Problem, type ProblemStatus } from '../http/problem.ts';
import type { HomeNetwork } from './home-network.ts';

/** The home that serves the admin listener and holds the original bans, users and limits. */
export const firstHome = 0;

const timeoutMs = 5_000;
/** A long call may take this time, as long as its home answers a ping after each `pingMs`. */
const longTimeoutMs = 60_000;
const pingMs = 500;
/** A home that has never answered counts as starting for this long after the first call. */
const startMs = 30_000;

export class NoAnswer extends Problem {
  constructor(home: number) {
    super(503, `home ${home} does not answer`, 1);
  }
}

export interface HomeAnswer<T> {
  readonly home: number;
  readonly value: T;
}

/** The result of a call, in a form that JSON can carry. */
export interface HomeCallResult {
  readonly value?: unknown;
  readonly problem?: readonly [ProblemStatus, string];
  readonly issues?: Problem['issues'];
}

export async function outcomeOf(run: () => unknown): Promise<HomeCallResult> {
  try {
    return { value: await run() };
  } catch (error) {
    if (!(error instanceof Problem)) return { problem: [500, (error as Error).message] };
    return { problem: [error.status, error.message], issues: error.issues };
  }
}

/** @throws Problem if the call has failed */
export function resultOf<T>({ value, problem, issues }: HomeCallResult): T {
  if (problem !== undefined) throw Object.assign(new Problem(...problem), { issues });
  return value as T;
}

/** Runs a function at the given home. Rejects with `NoAnswer`, or with the function's `Problem`. */
export type Procedure<Input, Output> = (home: number, input: Input) => Promise<Output>;

export class HomeCalls {
  readonly network: HomeNetwork;
  readonly #clock: Clock;
  readonly #handlers = new Map<string, (input: never) => unknown>([['ping', () => null]]);
  /** The monotonic time of each home's last answer. */
  readonly #answeredMs = new Map<number, number>();
  /** The monotonic time of the first call to each home. */
  readonly #firstCallMs = new Map<number, number>();
  readonly #silent = new Set<number>();
  /** Silent homes with a ping in flight. */
  readonly #pinged = new Set<number>();

  constructor(network: HomeNetwork, clock: Clock) {
    this.network = network;
    this.#clock = clock;
    network.serve(async request => {
      const [name, input] = decode<[string, never]>(request);
      const handler = this.#handlers.get(name);
      if (handler === undefined) throw new Error(`this version has no admin call ${name}`);
      return encode(await outcomeOf(() => handler(input)));
    });
  }

  /**
   * Lets other homes call `handler`. Every home defines the same procedures.
   * @param isLong whether a call may need more than five seconds on a healthy home
   */
  define<Input, Output>(
    name: string,
    handler: (input: Input) => Output | Promise<Output>,
    isLong: (input: Input) => boolean = () => false,
  ): Procedure<Input, Output> {
    this.#handlers.set(name, handler);
    return async (home, input) => {
      if (home === this.network.self) return handler(input);
      if (!this.#silent.has(home))
        return resultOf(
          await (isLong(input) ? this.#sendLong(home, name, input) : this.#send(home, name, input)),
        );
      void this.#ping(home);
      throw new NoAnswer(home);
    };
  }

  /** Asks all homes at once. A home that does not answer is left out and added to `missing`. */
  async gather<T>(
    ask: (home: number) => Promise<T>,
    missing?: Set<number>,
  ): Promise<HomeAnswer<T>[]> {
    const answers = this.network.homes().map(async home => {
      try {
        return [{ home, value: await ask(home) }];
      } catch (error) {
        if (!(error instanceof NoAnswer)) throw error;
        missing?.add(home);
        return [];
      }
    });
    return (await Promise.all(answers)).flat();
  }

  mayBeStarting(home: number): boolean {
    if (this.#answeredMs.has(home)) return false;
    return this.#clock.monotonicMs() < (this.#firstCallMs.get(home) ?? 0) + startMs;
  }

  async #ping(home: number): Promise<void> {
    if (this.#pinged.has(home)) return;
    this.#pinged.add(home);
    await this.#send(home, 'ping', null).catch(() => {});
    this.#pinged.delete(home);
  }

  async #sendLong(home: number, name: string, input: unknown): Promise<HomeCallResult> {
    const ended = new AbortController();
    const answer = this.#send(home, name, input, longTimeoutMs).finally(() => ended.abort());
    while (!ended.signal.aborted) {
      await Promise.race([answer, this.#send(home, 'ping', null)]);
      await sleep(this.#clock, pingMs, ended.signal);
    }
    return answer;
  }

  async #send(
    home: number,
    name: string,
    input: unknown,
    waitMs: number = timeoutMs,
  ): Promise<HomeCallResult> {
    const sentMs = this.#clock.monotonicMs();
    if (!this.#firstCallMs.has(home)) this.#firstCallMs.set(home, sentMs);
    try {
      const answer = await this.network.ask(home, encode([name, input]), waitMs);
      this.#answeredMs.set(home, this.#clock.monotonicMs());
      this.#silent.delete(home);
      return decode(answer);
    } catch {
      // A broken link fails at once anyway, and one slow call does not make a home silent.
      const quietMs = this.#clock.monotonicMs() - Math.max(sentMs, this.#answeredMs.get(home) ?? 0);
      if (quietMs > timeoutMs * 0.9) this.#silent.add(home);
      throw new NoAnswer(home);
    }
  }
}

function encode(value: unknown): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}

function decode<T>(bytes: Uint8Array): T {
  return JSON.parse(new TextDecoder().decode(bytes));
}
