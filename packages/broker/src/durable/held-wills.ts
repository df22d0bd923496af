/**
 * Wills of clients that were connected when the previous broker died. They wait for a grace period,
 * so that a client that reconnects in time is not reported as gone.
 */
import { Deadline, type TimerWheel } from '../time/timer-wheel.ts';

interface HeldWill {
  readonly delaySeconds: number;
  publish(): void;
  discard(): void;
}

export class HeldWills extends Deadline {
  readonly #wheel: TimerWheel;
  readonly #byClientId: Map<string, HeldWill> = new Map();
  /** Length of the grace period; 0: no will is held. */
  graceMs = 0;

  constructor(wheel: TimerWheel) {
    super();
    this.#wheel = wheel;
  }

  get isHolding(): boolean {
    return this.#byClientId.size > 0;
  }

  /** @returns false when the will is not held, because it would wait at least as long anyway */
  hold(clientId: string, will: HeldWill, sessionExpirySeconds: number): boolean {
    if (Math.min(will.delaySeconds, sessionExpirySeconds) * 1000 >= this.graceMs) return false;
    this.#byClientId.set(clientId, will);
    this.#wheel.set(this, this.graceMs);
    return true;
  }

  /** Discards the held will of a client that has reconnected. */
  cancel(clientId: string): void {
    this.#byClientId.get(clientId)?.discard();
    this.#byClientId.delete(clientId);
  }

  onDeadline(): void {
    for (const will of this.#byClientId.values()) will.publish();
    this.#byClientId.clear();
  }
}
