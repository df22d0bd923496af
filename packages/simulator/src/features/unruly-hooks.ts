/**
 * Hooks as applications write them: they answer late or never, throw, reject, and keep or change
 * their arguments. They check that kept arguments stay intact and that their errors are reported.
 */
import type { AsyncHooks, Awaitable, ClientInfo } from '@godwit/broker';
import type { Clock } from '@godwit/runtime';
import type { SeededRandom } from '@godwit/testkit';

/** Hooks never fail for this client, so it must stay connected and get every allowed message. */
export const bystanderId = 'bystander';
/** The clients for which the hooks are unruly. */
export const unrulyIds: readonly string[] = ['u0', 'u1', 'u2', 'u3'];
export const hookTimeoutMs = 500;
const delayMsMax = 200;

export class UnrulyHooks {
  /** True at the end of a run: all hooks then answer at once. */
  isCalm: boolean = false;
  /** Errors of event hooks that `onProtocolError` has not heard of. */
  readonly unreported: Set<string> = new Set();
  readonly #clock: Clock;
  readonly #random: SeededRandom;
  readonly #fail: (fault: string) => void;
  /** Each seed enables some of the habits, so that one habit cannot hide another's fault. */
  readonly #chances: Readonly<Record<'late' | 'error' | 'change', number>>;
  #errors = 0;

  constructor(clock: Clock, random: SeededRandom, fail: (fault: string) => void) {
    this.#clock = clock;
    this.#random = random;
    this.#fail = fail;
    this.#chances = {
      late: random.pick([0, 0.3, 0.9]),
      error: random.pick([0, 0.03, 0.1]),
      change: random.pick([0, 0.3]),
    };
  }

  /** These hooks for the unruly clients and the bystander, and `others` for everybody else. */
  besides(others: AsyncHooks): AsyncHooks {
    const defaults: Readonly<Record<string, unknown>> = {
      attributesOf: [],
      authorizeReceive: null,
    };
    type Hook = (client: ClientInfo | null, ...rest: unknown[]) => unknown;
    const joined = Object.entries(this.#hooks as Record<string, Hook>).map(([name, own]) => {
      const other = (others as Record<string, Hook | undefined>)[name];
      const hook: Hook = (client, ...rest) => {
        if (isUnruly(client) || client?.clientId === bystanderId) return own(client, ...rest);
        if (other !== undefined) return other(client, ...rest);
        return name in defaults ? defaults[name] : true;
      };
      return [name, hook];
    });
    return { ...others, ...Object.fromEntries(joined) };
  }

  get #hooks(): AsyncHooks {
    const event = (client: ClientInfo | null, details?: unknown): unknown =>
      this.#call(client, details, () => undefined, true);
    return {
      authenticate: request => this.#call(request, request, () => true),
      attributesOf: client => this.#call(client, null, () => []),
      isStillWelcome: client => this.#call(client, null, () => true),
      authorizeSubscribe: (client, request) => this.#call(client, request, () => true),
      authorizePublish: (client, request) =>
        this.#call(client, request, () => request.topic.startsWith('$app/public/')),
      authorizeReceive: client =>
        this.#call(client, null, () => () => {
          if (this.#happens('error', client)) throw new Error('the receive filter failed');
          return true;
        }),
      onConnect: event,
      onDisconnect: event,
      onSubscribe: event,
      onUnsubscribe: event,
      onPublish: event,
      onProtocolError: (client, _code, message) => {
        this.unreported.delete(message);
        if (this.#happens('change', client)) overwrite(client);
      },
    };
  }

  #happens(habit: 'late' | 'error' | 'change', client: ClientInfo | null): boolean {
    if (this.isCalm || !isUnruly(client)) return false;
    return this.#random.chance(this.#chances[habit]);
  }

  /** Runs one hook. `decide` reads `argument` only after the delay, as code after `await` does. */
  #call<T>(
    client: ClientInfo | null,
    argument: unknown,
    decide: () => T,
    isEvent = false,
  ): Awaitable<T> {
    const before = contentOf(argument);
    const finish = (): T => {
      const after = contentOf(argument);
      if (after !== before) this.#fail(`a kept argument changed from ${before} to ${after}`);
      const answer = decide();
      if (this.#happens('change', client)) for (const one of [client, argument]) overwrite(one);
      if (!this.#happens('error', client)) return answer;
      this.#errors += 1;
      const error = new Error(`hook error ${this.#errors}`);
      if (isEvent) this.unreported.add(String(error));
      throw error;
    };
    if (!this.#happens('late', client)) return finish();
    const delayMs = this.#happens('error', client)
      ? 2 * hookTimeoutMs
      : this.#random.int(0, delayMsMax);
    const promise = new Promise<void>(resolve => this.#clock.after(delayMs, resolve)).then(finish);
    // A rejection that the broker ignores shows in `unreported`; it must not end the simulator.
    promise.catch(() => {});
    return promise;
  }
}

/** A hook that overwrites its copy of a client renames that copy for the later hooks. */
function isUnruly(client: ClientInfo | null): boolean {
  return [...unrulyIds, 'changed'].includes(client?.clientId ?? '');
}

function contentOf(argument: unknown): string {
  const { topic, filter, qos, retain, payload } = Object(argument);
  return JSON.stringify({ topic, filter, qos, retain, payload: payload?.join() });
}

function overwrite(argument: unknown): void {
  if (typeof argument !== 'object' || argument === null) return;
  const changes = { clientId: 'changed', topic: '$app/staff/changed', qos: 0, retain: true };
  for (const [name, value] of Object.entries(changes)) Reflect.set(argument, name, value);
  if ('payload' in argument && argument.payload instanceof Uint8Array) argument.payload.fill(0x21);
}
