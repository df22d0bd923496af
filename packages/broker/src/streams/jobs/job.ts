/** A job that its queue has read, with its state, and the rules for the end of an attempt. */
import type { Timer } from '@godwit/runtime';
import type { QueueSettings } from '../stream-options.ts';
import { policyOf } from './retry-policy.ts';

export type JobState<Worker> =
  /** The job waits for a worker. For a retry, `sinceMs` is the monotonic time at which the wait began. */
  | { readonly is: 'ready'; readonly sinceMs?: number }
  /** A worker has the job. `timer` is null until the work begins, at `begunAtMs` in monotonic time. */
  | {
      readonly is: 'sent';
      readonly worker: Worker;
      readonly attempt: number;
      timer: Timer | null;
      begunAtMs: number;
    }
  | { readonly is: 'paused'; readonly timer: Timer }
  /** The job is done or deleted, or is being stored as a dead letter. */
  | { readonly is: 'ended' };

export interface OpenJob<Worker = unknown> {
  readonly number: number;
  readonly arrivedAtMs: number;
  /** In steady time; infinite if the job never expires. */
  readonly expiresAtMs: number;
  state: JobState<Worker>;
  /** Null once the job was sent; a retry reads it again. */
  packet: Uint8Array | null;
  /** The number of attempts that the job has used up. */
  attempts: number;
  /** How often a worker crashed, froze or stopped while it had the job. */
  interruptions: number;
  /** Why the last attempt failed. */
  reason: string | null;
  /** The workers at which the job has failed lately, the newest last. */
  failedAt: readonly Worker[];
  /** Workers that may not receive the job, and the time until which they are not asked again. */
  withheld: { readonly from: Set<Worker>; readonly untilMs: number } | null;
}

/** A job runs alone after this many interruptions, so that the next crash proves its fault. */
const sharedInterruptionsMax = 2;

/** Whether the job's latest interruption uses up an attempt. */
export function paysForInterruption(job: OpenJob, settings: QueueSettings): boolean {
  return job.interruptions > policyOf(settings).freeInterruptionsMax;
}

/** Whether the job may not run again after its present or next attempt, however that ends. */
export function isLastRun(job: OpenJob, settings: QueueSettings): boolean {
  return policyOf(settings).hasLastRun && job.attempts + 1 >= settings.attemptsMax;
}

export function runsAlone(job: OpenJob, settings: QueueSettings): boolean {
  return job.interruptions >= (isLastRun(job, settings) ? 1 : sharedInterruptionsMax);
}

/** The number of the job's present or next attempt. An outage raises none above `attemptsMax`. */
export function attemptOf(job: OpenJob, settings: QueueSettings): number {
  return Math.min(job.attempts + 1, settings.attemptsMax);
}

/** The pause that follows `earlier` other pauses: one second, doubled each time, up to a minute. */
export function growingPauseMs(earlier: number): number {
  return Math.min(60_000, 1000 * 2 ** earlier);
}
