/**
 * A deadline for a client to show a sign of life. Time in which the broker's process was stalled
 * does not count, because the client's bytes may be waiting in the socket.
 */
import { Deadline, type TimerWheel, tickMs } from '../time/timer-wheel.ts';

export abstract class SilenceDeadline extends Deadline {
  /** The wheel's `awakeTick` at the last sign of life. */
  lastSeenTick = 0;
  /** Ticks of silence that are allowed; 0: no limit. */
  allowedTicks = 0;

  /** Starts measuring silence now. `onDeadline` is first called after `delayMs`. */
  allowSilenceMs(wheel: TimerWheel, delayMs: number): void {
    this.lastSeenTick = wheel.awakeTick;
    this.allowedTicks = Math.ceil(delayMs / tickMs);
    wheel.set(this, delayMs);
  }

  /** Starts measuring silence at the beginning of the current tick; 0 ticks: no limit. */
  allowSilenceTicks(wheel: TimerWheel, ticks: number): void {
    this.lastSeenTick = wheel.awakeTick;
    this.allowedTicks = ticks;
    if (ticks === 0) wheel.clear(this);
    else wheel.setTicks(this, ticks);
  }

  /** Sets the deadline again if the client has time left. @returns false if it has none */
  extendDeadline(wheel: TimerWheel): boolean {
    const ticksLeft = this.lastSeenTick + this.allowedTicks - wheel.awakeTick;
    if (ticksLeft > 0) wheel.setTicks(this, ticksLeft);
    return ticksLeft > 0;
  }
}
