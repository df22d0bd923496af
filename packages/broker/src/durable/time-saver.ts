/**
 * Stores the time in the broker's mark, so that the next run can work out its downtime. The time
 * joins other writes, so an idle broker writes nothing.
 */
import type { AcceptLog } from '@godwit/storage';
import { brokerMark } from '../format/broker-mark.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import { Deadline, type TimerWheel } from '../time/timer-wheel.ts';

/** The stored time is at most this much older than the last write. */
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
    this.#save(false);
    this.#wheel.set(this, 0);
  }

  /** Saves the time once more, unless the broker never started. */
  stop(): void {
    if (this.#isRunning) this.#save(false);
    this.#isRunning = false;
    this.#wheel.clear(this);
  }

  onDeadline(): void {
    const isStale = this.#clock.monotonicMs() - this.#savedAtMs >= saveIntervalMs;
    if (isStale || this.#clock.leadMs() !== this.#syncedLeadMs) this.#save(true);
    this.#wheel.set(this, 0);
  }

  #save(canWait: boolean): void {
    const leadMs = this.#clock.leadMs();
    this.#savedAtMs = this.#clock.monotonicMs();
    this.#log.touch(brokerMark, canWait);
    // A calendar jump must survive a power cut, or the next run would count it as downtime.
    if (leadMs !== this.#syncedLeadMs) this.#log.settle(() => {});
    this.#syncedLeadMs = leadMs;
  }
}
