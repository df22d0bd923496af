/**
 * Time that a test moves by hand. Nothing happens by itself: timers run in {@link
 * VirtualClock.advance}, deferred calls there and in {@link VirtualClock.settle}.
 */
import { type Clock, systemClock, type Timer } from '@godwit/runtime';

/** {@link VirtualClock.settle} gives up after this many consecutive busy turns. */
const turnsMax = 10_000;

/** A live clock has settled after this many turns without a deferred call. */
const quietTurnsLive = 3;

export interface VirtualClockOptions {
  /**
   * Runs deferred calls automatically, so that only timers wait for `advance`. Meant for programs
   * that are unaware of this clock. False by default.
   */
  readonly isLive?: boolean;
}

interface PendingTimer {
  readonly dueMs: number;
  readonly call: () => void;
}

/**
 * A deterministic {@link Clock}. Timers run in the order in which they are due, those due at the
 * same time in the order in which they were set.
 *
 * ```ts
 * const clock = new VirtualClock();
 * clock.after(1_000, () => events.push('due'));
 * await clock.advance(1_000);
 * ```
 */
export class VirtualClock implements Clock {
  #nowMs: number;
  /** Wall time minus monotonic time. */
  #wallOffsetMs: number;
  /** Pending timers, in the order in which they will run. */
  #timers: PendingTimer[];
  #deferred: (() => void)[];
  readonly #isLive: boolean;

  /** @param wallMs wall time at the beginning; monotonic time begins at 0 */
  constructor(wallMs: number = Date.UTC(2026, 0, 1), { isLive = false }: VirtualClockOptions = {}) {
    this.#nowMs = 0;
    this.#wallOffsetMs = wallMs;
    this.#timers = [];
    this.#deferred = [];
    this.#isLive = isLive;
  }

  readonly wallMs = (): number => this.#nowMs + this.#wallOffsetMs;

  readonly monotonicMs = (): number => this.#nowMs;

  readonly after = (delayMs: number, call: () => void): Timer => {
    if (!(delayMs >= 0 && delayMs < 2 ** 31)) {
      throw new RangeError(`delay is ${delayMs} ms, must be 0 to 2^31-1`);
    }
    const timer: PendingTimer = { dueMs: this.#nowMs + delayMs, call };
    let index = this.#timers.length;
    while (index > 0 && this.#timers[index - 1].dueMs > timer.dueMs) index -= 1;
    this.#timers.splice(index, 0, timer);
    return { cancel: () => this.#cancel(timer) };
  };

  readonly defer = (call: () => void): void => {
    this.#deferred.push(call);
    if (this.#isLive && this.#deferred.length === 1) systemClock.defer(() => this.#runDeferred());
  };

  /** Timers that are set and have not run. */
  get timerCount(): number {
    return this.#timers.length;
  }

  /** Makes wall time jump, as an administrator or NTP does; monotonic time goes on. */
  setWallMs(wallMs: number): void {
    this.#wallOffsetMs = wallMs - this.#nowMs;
  }

  /** Lets `ms` pass as in a suspended process: nothing runs, then the overdue timers run first. */
  stall(ms: number): void {
    this.#nowMs += ms;
    while (this.#timers.length > 0 && this.#timers[0].dueMs <= this.#nowMs) {
      this.#timers.shift()!.call();
    }
  }

  /**
   * Lets `ms` pass: runs every timer that becomes due, at its time, and settles before the first,
   * after each and at the end.
   */
  async advance(ms: number): Promise<void> {
    await this.advanceUntil(() => false, ms);
  }

  /**
   * As {@link advance}, but stops as soon as `isTrue` holds after settling.
   * @returns whether it held before more than `msMax` had passed
   */
  async advanceUntil(isTrue: () => boolean, msMax: number): Promise<boolean> {
    if (!(msMax >= 0)) throw new RangeError(`time cannot advance by ${msMax} ms`);
    const endMs = this.#nowMs + msMax;
    await this.settle();
    let hasRun = false;
    while (!isTrue()) {
      const isDue = this.#timers.length > 0 && this.#timers[0].dueMs <= endMs;
      if (isDue) {
        const timer = this.#timers.shift()!;
        this.#nowMs = timer.dueMs;
        timer.call();
        // Avoid an event loop turn per timer: a program may set one for every second of a day.
        if (this.#isLive) await this.#follow(followedUp, 1);
        else await this.settle();
      } else if (hasRun && this.#isLive) await this.settle();
      else {
        this.#nowMs = endMs;
        return false;
      }
      hasRun = isDue;
    }
    return true;
  }

  /**
   * Runs deferred calls and promise continuations until none are left. Time stands still.
   *
   * @throws Error if calls keep being deferred
   */
  async settle(): Promise<void> {
    await this.#follow(turned, this.#isLive ? quietTurnsLive : 1);
  }

  /** @param quietMin number of consecutive calls of `wait` during which nothing may be deferred */
  async #follow(wait: () => Promise<void>, quietMin: number): Promise<void> {
    let quiet = 0;
    for (let turn = 0; turn < turnsMax; turn += 1) {
      await wait();
      quiet = this.#deferred.length === 0 ? quiet + 1 : 0;
      if (quiet === quietMin) return;
      this.#runDeferred();
    }
    throw new Error(`calls were still being deferred after ${turnsMax} turns`);
  }

  #runDeferred(): void {
    const calls = this.#deferred;
    this.#deferred = [];
    for (const call of calls) call();
  }

  #cancel(timer: PendingTimer): void {
    const index = this.#timers.indexOf(timer);
    if (index >= 0) this.#timers.splice(index, 1);
  }
}

/** Resolves after a turn of the event loop, when promise continuations and I/O have run. */
function turned(): Promise<void> {
  return new Promise(resolve => systemClock.defer(resolve));
}

/** Resolves when pending promise continuations have run. */
function followedUp(): Promise<void> {
  return new Promise(resolve => process.nextTick(resolve));
}
