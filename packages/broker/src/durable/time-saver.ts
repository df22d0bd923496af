/** Keeps the time in the broker's mark current, so that the next run can work out its downtime. */
import type { AcceptLog } from '@godwit/storage';
import { brokerMark } from '../format/broker-mark.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import { Deadline, type TimerWheel } from '../time/timer-wheel.ts';

/** If the calendar goes backwards after a crash, deadlines are late by up to this interval. */
const saveIntervalMs = 60_000;

export class TimeSaver extends Deadline {
  readonly #clock: SteadyClock;
  readonly #wheel: TimerWheel;
  readonly #log: AcceptLog;
  #savedAtMs = 0;
  /** The clock's lead at the last sync. Data without a stored time implies 0. */
  #syncedLeadMs = 0;
  #isRunning = false;

  constructor(clock: SteadyClock, wheel: TimerWheel, log: AcceptLog) {
    super();
    this.#clock = clock;
    this.#wheel = wheel;
    this.#log = log;
  }

  /** Starts saving. The log must be loaded. */
  start(): void {
    this.#isRunning = true;
    this.#save();
    this.#wheel.set(this, 0);
  }

  /** Saves the time once more, unless the broker never started. */
  stop(): void {
    if (this.#isRunning) this.#save();
    this.#isRunning = false;
    this.#wheel.clear(this);
  }

  onDeadline(): void {
    const isStale = this.#clock.monotonicMs() - this.#savedAtMs >= saveIntervalMs;
    if (isStale || this.#clock.leadMs() !== this.#syncedLeadMs) this.#save();
    this.#wheel.set(this, 0);
  }

  #save(): void {
    const leadMs = this.#clock.leadMs();
    this.#savedAtMs = this.#clock.monotonicMs();
    this.#log.touch(brokerMark);
    // A calendar jump must survive a power cut, or the next run would count it as downtime.
    if (leadMs !== this.#syncedLeadMs) this.#log.settle(() => {});
    this.#syncedLeadMs = leadMs;
  }
}
