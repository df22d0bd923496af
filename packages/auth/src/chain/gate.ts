/**
 * Limits expensive tasks: how many run at once and how many wait. Sources take turns, and a full
 * queue evicts from the source with the most waiters. A flood of logins therefore neither fills
 * memory nor locks others out.
 *
 * Once a client has given up, turns are drawn at random until the queue is empty. The order of arrival
 * would then serve only clients that are about to leave, or a flood that waits longer than they do.
 */
import { type Clock, type Random, systemClock, systemRandom } from '@godwit/runtime';

/** The gate's queue is full. */
export class GateFullError extends Error {
  constructor() {
    super('too many are waiting to be checked');
    this.name = 'GateFullError';
  }
}

/** A task's caller has given up, or {@link GateOptions.waitMs} has passed. */
class GateLateError extends Error {
  constructor() {
    super('its turn came too late');
    this.name = 'GateLateError';
  }
}

export interface GateOptions {
  /** Upper bound on tasks that run at once. */
  readonly runningMax: number;
  /** Upper bound on waiting tasks. */
  readonly waitingMax: number;
  /** Milliseconds after which a waiting task is dropped. Default: never. */
  readonly waitMs?: number | undefined;
  /**
   * The tasks' own timeout, if they all ask one service. When a task times out and no other has
   * succeeded meanwhile, the service hangs, and the waiting tasks fail with the same error.
   */
  readonly serviceTimeoutMs?: number | undefined;
  readonly clock?: Clock | undefined;
  readonly random?: Random | undefined;
}

/** Connects a piece of work with the client that waits for its result. */
export interface GateAttempt {
  /** True once nobody waits for the result. Abandoned work is never started. */
  isAbandoned(): boolean;
  /** The client's last login was wrong. Each source has a separate queue for such clients. */
  readonly wasWrong?: boolean;
  /** Called when the work has to wait for its turn. */
  onWait?(): void;
  /** Called when the work leaves the queue and starts. */
  onStart?(): void;
}

/**
 * The gate looks for waiters who have left, but only at this many per millisecond. Otherwise the
 * search through a large fleet would take the time that admitting it needs.
 */
const looksPerMs = 20;
/** A longer queue is served at random, because taking the first item of a large array is slow. */
const orderedMax = 10_000;
/** A failure after this fraction of a timeout counts as that timeout, because timers can be early. */
const timeoutFraction = 0.9;

interface Waiter {
  readonly sinceMs: number;
  readonly attempt: GateAttempt | undefined;
  begin(): void;
  refuse(error: Error): void;
}

export class Gate {
  readonly #runningMax: number;
  readonly #waitingMax: number;
  readonly #waitMs: number;
  readonly #hangMs: number;
  readonly #clock: Clock;
  readonly #random: Random;
  /** Waiting tasks by source. No queue is empty. */
  readonly #queues = new Map<string, Waiter[]>();
  /** The sources that have waiting tasks, in the order of their turns. */
  #turns: string[] = [];
  #waiting = 0;
  #running = 0;
  #successes = 0;
  /** Waiting logins are taken at random, from when a client gives up until the queue is empty. */
  #isRandom = false;
  /** The source that loses a waiter at a full gate. Each search and each arrival updates it. */
  #longest = '';
  /** The monotonic time from which the gate again searches its queues for abandoned tasks. */
  #nextSearchMs = 0;

  constructor(options: GateOptions) {
    this.#runningMax = options.runningMax;
    this.#waitingMax = options.waitingMax;
    this.#waitMs = options.waitMs ?? Number.POSITIVE_INFINITY;
    this.#hangMs = timeoutFraction * (options.serviceTimeoutMs ?? Number.POSITIVE_INFINITY);
    this.#clock = options.clock ?? systemClock;
    this.#random = options.random ?? systemRandom;
  }

  /**
   * Runs `work` when its turn comes.
   * @param from the source; tasks of one source share a turn
   * @throws GateFullError, at once or when the task is evicted
   */
  async run<T>(work: () => Promise<T>, from = '', attempt?: GateAttempt): Promise<T> {
    if (attempt?.isAbandoned()) throw new GateLateError();
    if (this.#running < this.#runningMax) this.#running += 1;
    else {
      const source = attempt?.wasWrong ? `${from} wrong` : from;
      this.#makeRoom(source);
      attempt?.onWait?.();
      // A finishing task hands its slot over, so `running` does not change.
      await new Promise<void>((begin, refuse) => {
        this.#add(source, { sinceMs: this.#clock.monotonicMs(), attempt, begin, refuse });
      });
      attempt?.onStart?.();
    }
    const [startMs, successes] = [this.#clock.monotonicMs(), this.#successes];
    try {
      const result = await work();
      this.#successes += 1;
      return result;
    } catch (error) {
      const isTimeout = this.#clock.monotonicMs() - startMs >= this.#hangMs;
      if (isTimeout && successes === this.#successes) this.#drop(() => error as Error);
      throw error;
    } finally {
      if (attempt?.isAbandoned()) this.#isRandom = true;
      this.#next();
    }
  }

  #next(): void {
    while (this.#waiting > 0) {
      const from = this.#take(this.#turns);
      const queue = this.#queues.get(from)!;
      const waiter = this.#take(queue);
      this.#waiting -= 1;
      if (queue.length > 0) this.#turns.push(from);
      else this.#queues.delete(from);
      const late = this.#lateness(waiter);
      if (late === undefined) {
        waiter.begin();
        return;
      }
      waiter.refuse(late);
    }
    this.#isRandom = false;
    this.#running -= 1;
  }

  /** Removes the item whose turn it is. */
  #take<Item>(items: Item[]): Item {
    if (!this.#isRandom && items.length <= orderedMax) return items.shift()!;
    const at = this.#random.uint32() % items.length;
    const item = items[at];
    items[at] = items.at(-1)!;
    items.pop();
    return item;
  }

  #add(from: string, waiter: Waiter): void {
    const queue = this.#queues.get(from);
    if (queue === undefined) {
      this.#queues.set(from, [waiter]);
      this.#turns.push(from);
    } else queue.push(waiter);
    this.#waiting += 1;
    this.#noteLength(from);
  }

  /** @throws GateFullError if it is full, and no source has more waiters than `from` would have */
  #makeRoom(from: string): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#nextSearchMs) {
      this.#drop(waiter => this.#lateness(waiter));
      this.#nextSearchMs = nowMs + Math.floor(this.#waiting / looksPerMs);
    }
    if (this.#waiting < this.#waitingMax) return;
    if (this.#lengthOf(this.#longest) <= this.#lengthOf(from) + 1) throw new GateFullError();
    // Evict the newest waiter, which has waited least.
    this.#queues.get(this.#longest)!.pop()!.refuse(new GateFullError());
    this.#waiting -= 1;
  }

  /** Refuses each waiter for which `errorOf` returns an error. */
  #drop(errorOf: (waiter: Waiter) => Error | undefined): void {
    for (const [from, queue] of this.#queues) {
      const staying = queue.filter(waiter => {
        const error = errorOf(waiter);
        if (error !== undefined) waiter.refuse(error);
        return error === undefined;
      });
      this.#waiting -= queue.length - staying.length;
      if (staying.length === 0) this.#queues.delete(from);
      else this.#queues.set(from, staying);
    }
    this.#turns = this.#turns.filter(from => this.#queues.has(from));
    for (const from of this.#turns) this.#noteLength(from);
  }

  /** Returns an error if the waiter has given up, and then switches the gate to random order. */
  #lateness({ sinceMs, attempt }: Waiter): Error | undefined {
    const isLate = attempt?.isAbandoned() || this.#clock.monotonicMs() - sinceMs >= this.#waitMs;
    if (!isLate) return undefined;
    this.#isRandom = true;
    return new GateLateError();
  }

  #noteLength(from: string): void {
    if (this.#lengthOf(from) > this.#lengthOf(this.#longest)) this.#longest = from;
  }

  #lengthOf(from: string): number {
    return this.#queues.get(from)?.length ?? 0;
  }
}
