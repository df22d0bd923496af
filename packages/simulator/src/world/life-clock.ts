/**
 * The clock of one broker run. It follows the world's time; once the process has died, its pending
 * callbacks never run.
 */
import type { Clock, Timer } from '@godwit/runtime';

/** The machine's calendar. The model goes by the true time. */
export interface Calendar {
  /** How far the calendar is ahead of the true time. */
  errorMs: number;
}

export class LifeClock implements Clock {
  readonly #clock: Clock;
  readonly #calendar: Calendar;
  #isOver = false;

  constructor(clock: Clock, calendar: Calendar) {
    this.#calendar = calendar;
    this.#clock = clock;
  }

  readonly wallMs = (): number => this.#clock.wallMs() + this.#calendar.errorMs;

  readonly monotonicMs = (): number => this.#clock.monotonicMs();

  readonly after = (delayMs: number, call: () => void): Timer =>
    this.#clock.after(delayMs, () => this.#call(call));

  readonly defer = (call: () => void): void => this.#clock.defer(() => this.#call(call));

  /** Stops the clock's callbacks when the simulated process ends. */
  end(): void {
    this.#isOver = true;
  }

  #call(call: () => void): void {
    if (!this.#isOver) call();
  }
}
