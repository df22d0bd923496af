/** Tracks one will: when it may be published, and when it must be. */
import type { Published } from './published.ts';
import type { SessionModel } from './session-model.ts';

export class WillModel {
  readonly message: Published;
  readonly session: SessionModel;
  readonly delaySeconds: number;
  /** When the will's state last changed. A crash soon afterwards may undo the change. */
  changedMs: number;
  /** Deadline for publishing the will; infinite while its connection is open. */
  dueMs: number;
  /** Earliest time at which the will may be published. */
  fromMs: number;
  /** Whether the will has been published or cancelled. */
  isOver: boolean;

  constructor(message: Published, session: SessionModel, delaySeconds: number, nowMs: number) {
    this.message = message;
    this.session = session;
    this.delaySeconds = delaySeconds;
    this.changedMs = nowMs;
    this.dueMs = Number.POSITIVE_INFINITY;
    this.fromMs = Number.POSITIVE_INFINITY;
    this.isOver = false;
  }

  /** Starts the will delay: the connection ended abnormally at `nowMs`. */
  await(nowMs: number, expirySeconds: number): void {
    this.dueMs = nowMs + Math.min(this.delaySeconds, expirySeconds) * 1000;
    // After a crash the broker may still know of an earlier time.
    this.fromMs = Math.min(this.fromMs, this.dueMs);
    this.changedMs = nowMs;
  }

  /** Cancels the will. */
  discard(nowMs: number): void {
    this.message.isOff = true;
    this.leaveOpen(nowMs);
  }

  /** Allows the will to be published, without demanding it. */
  leaveOpen(nowMs: number): void {
    this.isOver = true;
    this.changedMs = nowMs;
  }

  /**
   * Records a broker crash. @param isSettled whether the will's state had time to reach the disk
   */
  crash(isSettled: boolean): void {
    if (this.isOver && isSettled) return;
    // A will that was taken back may be published after all, but no will is published twice.
    this.message.isOff = false;
    // A will that may not have been stored need not be published.
    this.isOver = !isSettled;
    this.dueMs = Number.POSITIVE_INFINITY;
  }
}
