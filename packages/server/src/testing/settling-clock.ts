/** A test clock for code that waits for system events. Its timers run only on request. */
import type { Clock, Timer } from '@godwit/runtime';

export class SettlingClock implements Clock {
  readonly #due = new Set<() => void>();
  #wake = (): void => {};

  readonly wallMs = (): number => 0;
  readonly monotonicMs = (): number => 0;
  readonly defer = (call: () => void): void => call();

  readonly after = (_delayMs: number, call: () => void): Timer => {
    this.#due.add(call);
    this.#wake();
    return { cancel: () => void this.#due.delete(call) };
  };

  /** Waits until a timer is set, then runs all timers. */
  async settled(): Promise<void> {
    while (this.#due.size === 0) {
      await new Promise<void>(resolve => {
        this.#wake = resolve;
      });
    }
    const due = [...this.#due];
    this.#due.clear();
    for (const call of due) call();
  }
}
