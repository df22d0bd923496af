/**
 * Limits expensive tasks: how many run at once and how many wait. Sources take turns, and a full
 * queue evicts from the source with the most waiters. A flood of logins therefore neither fills
 * memory nor locks others out.
 */
import { type Clock, systemClock } from '@godwit/runtime';

/** The gate's queue is full. */
export class GateFullError extends Error {
  constructor() {
    super('too many are waiting to be checked');
    this.name = 'GateFullError';
  }
}

/** A task did not start within {@link GateOptions.waitMs}, so its caller has given up. */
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
  readonly clock?: Clock | undefined;
}

/** Connects a piece of work with the client that waits for its result. */
export interface GateAttempt {
  /** True once nobody waits for the result. Abandoned work is never started. */
  isAbandoned(): boolean;
  /** Called when the work leaves the queue and starts. */
  onStart?(): void;
}

/**
 * When clients give up sooner than the queue moves, the oldest waiter is always about to leave. So
 * after each wasted piece of work, this many turns go to recent arrivals.
 */
const freshTurnsAfterWaste = 4;
/**
 * A full gate looks for waiters who have left, but only at this many sources per millisecond.
 * Otherwise refusing a large fleet would take the time that admitting it needs.
 */
const sourcesPerMs = 20;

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
  readonly #clock: Clock;
  /** Waiting tasks by source, oldest first. The source whose turn is next comes first. */
  readonly #queues: Map<string, Waiter[]>;
  #waiting: number;
  #running: number;
  /** Turns that still go to recent arrivals instead of the oldest. */
  #freshTurns = 0;
  /** No source's queue is longer than this. It is exact just after a search for room. */
  #longestLength = 0;
  /** The monotonic time from which a full gate again searches its queues for abandoned tasks. */
  #nextSearchMs = 0;

  constructor(options: GateOptions) {
    this.#runningMax = options.runningMax;
    this.#waitingMax = options.waitingMax;
    this.#waitMs = options.waitMs ?? Number.POSITIVE_INFINITY;
    this.#clock = options.clock ?? systemClock;
    this.#queues = new Map();
    this.#waiting = 0;
    this.#running = 0;
  }

  /**
   * Runs `work` when its turn comes.
   * @param from the source; tasks of one source share a turn
   * @throws GateFullError, at once or when the task is evicted
   */
  async run<T>(work: () => Promise<T>, from = '', attempt?: GateAttempt): Promise<T> {
    if (this.#running < this.#runningMax) this.#running += 1;
    else {
      if (this.#waiting >= this.#waitingMax) this.#makeRoom(from);
      // A finishing task hands its slot over, so `running` does not change.
      await new Promise<void>((begin, refuse) => {
        this.#add(from, { sinceMs: this.#clock.monotonicMs(), attempt, begin, refuse });
      });
      attempt?.onStart?.();
    }
    try {
      return await work();
    } finally {
      if (attempt?.isAbandoned()) this.#freshTurns = freshTurnsAfterWaste;
      if (!this.#startFresh()) this.#next();
    }
  }

  /** Starts the newest waiter of the shortest queues, so that a flood gains no turns by it. */
  #startFresh(): boolean {
    if (this.#freshTurns === 0) return false;
    this.#freshTurns -= 1;
    let best: Waiter[] | undefined;
    for (const queue of this.#queues.values()) {
      if (queue.length === 0 || this.#isLate(queue.at(-1)!)) continue;
      if (best === undefined || queue.length <= best.length) best = queue;
    }
    if (best === undefined) return false;
    this.#waiting -= 1;
    best.pop()!.begin();
    return true;
  }

  #next(): void {
    for (const [from, queue] of this.#queues) {
      // Move this source to the end of the rotation.
      this.#queues.delete(from);
      this.#dropLate(queue);
      const next = queue.shift();
      if (next === undefined) continue;
      if (queue.length > 0) this.#queues.set(from, queue);
      this.#waiting -= 1;
      next.begin();
      return;
    }
    this.#running -= 1;
  }

  #add(from: string, waiter: Waiter): void {
    const queue = this.#queues.get(from);
    if (queue === undefined) this.#queues.set(from, [waiter]);
    else queue.push(waiter);
    this.#longestLength = Math.max(this.#longestLength, queue?.length ?? 1);
    this.#waiting += 1;
  }

  /** @throws GateFullError unless another source has more waiters than `from` would have */
  #makeRoom(from: string): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#nextSearchMs && !this.#mayEvict(from)) throw new GateFullError();
    let longest: Waiter[] = [];
    for (const [other, queue] of this.#queues) {
      this.#dropLate(queue);
      if (queue.length === 0) this.#queues.delete(other);
      else if (queue.length > longest.length) longest = queue;
    }
    this.#longestLength = longest.length;
    this.#nextSearchMs = nowMs + Math.floor(this.#queues.size / sourcesPerMs);
    if (this.#waiting < this.#waitingMax) return;
    if (!this.#mayEvict(from)) throw new GateFullError();
    // Evict the newest waiter, which has waited least.
    longest.pop()?.refuse(new GateFullError());
    this.#waiting -= 1;
  }

  #mayEvict(from: string): boolean {
    return this.#longestLength > (this.#queues.get(from)?.length ?? 0) + 1;
  }

  #isLate({ sinceMs, attempt }: Waiter): boolean {
    return this.#clock.monotonicMs() - sinceMs >= this.#waitMs || attempt?.isAbandoned() === true;
  }

  #dropLate(queue: Waiter[]): void {
    while (queue.length > 0 && this.#isLate(queue[0])) {
      queue.shift()?.refuse(new GateLateError());
      this.#waiting -= 1;
    }
  }
}
