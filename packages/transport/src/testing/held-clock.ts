/** A test clock for code that waits for system events. Its timers run only on request. */
import type { Clock, Timer } from '@godwit/runtime';

export class HeldClock implements Clock {
  /** Pending timers with their delays, oldest first. */
  readonly timers: Map<() => void, number>;
  #wake: () => void;

  constructor() {
    this.timers = new Map();
    this.#wake = () => {};
  }

  readonly wallMs = (): number => 0;

  readonly monotonicMs = (): number => 0;

  readonly defer = (call: () => void): void => call();

  readonly after = (delayMs: number, call: () => void): Timer => {
    this.timers.set(call, delayMs);
    this.#wake();
    return { cancel: () => void this.timers.delete(call) };
  };

  /** Resolves when at least `count` timers are pending. */
  async set(count: number): Promise<void> {
    while (this.timers.size < count) {
      await new Promise<void>(resolve => {
        this.#wake = resolve;
      });
    }
  }

  /** Fires all pending timers. */
  expire(): void {
    const due = [...this.timers.keys()];
    this.timers.clear();
    for (const call of due) call();
  }

  /** Waits until a timer is pending, then fires all timers. */
  async settled(): Promise<void> {
    await this.set(1);
    this.expire();
  }
}
