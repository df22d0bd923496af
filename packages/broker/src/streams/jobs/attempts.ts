/**
 * Moves the jobs of one queue from state to state. An attempt that is not done ends in one of three
 * ways:
 *
 * | End         | When                                          | Uses up an attempt       |
 * |-------------|-----------------------------------------------|--------------------------|
 * | returned    | the worker has not begun the job              | no                       |
 * | interrupted | the worker is gone or silent, for any cause   | if `paysForInterruption` |
 * | failed      | the job was refused, or is the only suspect   | yes                      |
 */
import type { Random } from '@godwit/runtime';
import type { SteadyClock } from '../../time/steady-clock.ts';
import type { Leave, Result } from '../store-port.ts';
import { jobSecondsMax, type QueueSettings } from '../stream-options.ts';
import {
  type OpenJob as AnyJob,
  growingPauseMs,
  isLastRun,
  type JobState,
  paysForInterruption,
  runsAlone,
} from './job.ts';
import { failedJobsMin, Outage } from './outage.ts';
import { policyOf } from './retry-policy.ts';
import type { Worker } from './worker.ts';

type OpenJob = AnyJob<Worker>;

/** After this time a withheld job is offered to the same workers again, since rules may change. */
const withheldMs = 60_000;
/** Upper bound on the workers that a job remembers having failed at. */
const failedAtMax = 8;

export interface AttemptsHost {
  readonly clock: SteadyClock;
  readonly random: Random;
  settings(): QueueSettings;
  /** Whether keeping the failing jobs any longer would stop the queue. */
  isClogged(): boolean;
  hasHealthyWorker(): boolean;
  onReady(job: OpenJob): void;
  onDead(job: OpenJob, reason: string): void;
}

export class Attempts {
  readonly outage: Outage = new Outage();
  readonly counts: { attempts: number; failed: number } = { attempts: 0, failed: 0 };
  readonly #host: AttemptsHost;

  constructor(host: AttemptsHost) {
    this.#host = host;
  }

  sent(job: OpenJob, worker: Worker, attempt: number): void {
    this.#enter(job, { is: 'sent', worker, attempt, timer: null, begunAtMs: 0 });
    this.counts.attempts += 1;
    worker.jobs.add(job);
    if (worker.joined.isConcurrent || worker.jobs.size === 1) this.#setDeadline(job);
  }

  /** A concurrent worker has shown a sign of life, which gives its jobs more time. */
  heardFrom(worker: Worker): void {
    worker.isStalled = false;
    for (const job of worker.jobs) this.#setDeadline(job);
  }

  refused(job: OpenJob, worker: Worker, result: Exclude<Result, 'done'>): void {
    if (result === 'withheld') {
      job.withheld ??= { from: new Set(), untilMs: this.#host.clock.monotonicMs() + withheldMs };
      job.withheld.from.add(worker);
    }
    if (typeof result === 'string') this.returned(job);
    else if (!result.isFinal) this.#failed(job, worker, result.failure);
    else {
      this.#count(job, result.failure);
      this.giveUp(job, result.failure);
    }
  }

  /** @param leave null if the worker's home is lost, which is no job's fault */
  lost(worker: Worker, leave: Leave | null): void {
    const reason = 'the connection of the worker ended';
    const sent = leave && new Set(leave.sent);
    for (const job of [...worker.jobs]) if (sent?.has(job.number) === false) this.returned(job);
    const seen = [...worker.jobs];
    for (const job of seen) {
      const isAlone =
        seen.length === 1 && (!leave?.hasOtherJobs || runsAlone(job, this.#host.settings()));
      // Different pauses part this job from the jobs of other queues that crashed with it.
      const spread = leave?.hasOtherJobs ? 1 + this.#host.random.uint32() / 2 ** 32 : 1;
      // Unlike a crash, an orderly end loses no answers, so the jobs that were sent ahead never ran.
      const wasAhead = leave?.isOrderly && !worker.joined.isConcurrent && job !== seen[0];
      // The pause lets a stored session come back and answer.
      if (wasAhead) this.returned(job, growingPauseMs(0));
      else if (leave === null || leave.isOrderly || !isAlone) this.#interrupted(job, reason);
      else {
        job.interruptions += 1;
        this.#failed(job, worker, reason, spread);
      }
    }
  }

  /** Takes back the jobs that wait at a worker behind one that hangs. */
  #relieve(worker: Worker, reason: string): void {
    for (const job of [...worker.jobs]) {
      if (isLastRun(job, this.#host.settings())) continue;
      this.#interrupted(job, reason);
      worker.freeSlot();
    }
  }

  /** Ends an attempt that does not count. */
  returned(job: OpenJob, pauseMs = 0): void {
    this.counts.attempts -= 1;
    if (pauseMs > 0) this.pause(job, pauseMs);
    else this.resume(job);
  }

  pause(job: OpenJob, pauseMs: number): void {
    const timer = this.#host.clock.after(pauseMs, () => this.resume(job));
    this.#enter(job, { is: 'paused', timer });
  }

  resume(job: OpenJob): void {
    this.#enter(job, { is: 'ready', sinceMs: this.#host.clock.monotonicMs() });
    this.#host.onReady(job);
  }

  giveUp(job: OpenJob, reason: string): void {
    this.end(job);
    this.#host.onDead(job, reason);
  }

  end(job: OpenJob): void {
    this.#enter(job, { is: 'ended' });
    this.outage.forget(job);
  }

  /** Leaves the job's present state. A worker that had it begins its next job. */
  #enter(job: OpenJob, state: JobState<Worker>): void {
    const left = job.state;
    job.state = state;
    job.packet = null;
    if (left.is === 'sent' || left.is === 'paused') left.timer?.cancel();
    if (left.is !== 'sent') return;
    left.worker.jobs.delete(job);
    const next = left.worker.firstJob;
    if (next?.state.is === 'sent' && next.state.timer === null) this.#setDeadline(next);
  }

  /** Gives a sent job another `ackSeconds`, or as much as is left of its whole time. */
  #setDeadline(job: OpenJob): void {
    const { state } = job;
    if (state.is !== 'sent') return;
    const { clock } = this.#host;
    const { worker } = state;
    const { answers, joined } = worker;
    const settings = this.#host.settings();
    const secondsMax = jobSecondsMax(settings, joined.isConcurrent);
    const nowMs = clock.monotonicMs();
    if (state.timer === null) state.begunAtMs = nowMs;
    const leftMs = Math.max(0, secondsMax * 1000 - (nowMs - state.begunAtMs));
    const ackMs = settings.ackSeconds * 1000;
    state.timer?.cancel();
    state.timer = clock.after(Math.min(leftMs, ackMs), () => {
      const reason = `no answer within ${settings.ackSeconds} s`;
      if (leftMs < ackMs) this.#failed(job, worker, `not finished within ${secondsMax} s`);
      else if (joined.isConcurrent || worker.answers === answers) this.#silent(job, worker, reason);
      else this.#failed(job, worker, reason);
      worker.freeSlot();
    });
  }

  /** The worker has been silent for `ackSeconds`, which another job may have caused. */
  #silent(job: OpenJob, worker: Worker, reason: string): void {
    const { isConcurrent } = worker.joined;
    const hasOtherSuspects = worker.isStalled || (isConcurrent && worker.jobs.size > 1);
    const isKnown = job.failedAt.length > 0 || runsAlone(job, this.#host.settings());
    if (worker.isStalled) worker.slowDown(this.#host.settings());
    worker.isStalled = true;
    if (hasOtherSuspects && !isKnown) this.#interrupted(job, reason);
    else this.#failed(job, worker, reason);
    if (!isConcurrent && this.#host.hasHealthyWorker()) this.#relieve(worker, reason);
  }

  #interrupted(job: OpenJob, reason: string): void {
    job.interruptions += 1;
    if (paysForInterruption(job, this.#host.settings())) this.#useAttempt(job, reason);
    else this.returned(job, growingPauseMs(0));
  }

  #failed(job: OpenJob, worker: Worker, reason: string, spread = 1): void {
    job.failedAt = [...job.failedAt, worker].slice(-failedAtMax);
    if (this.outage.failed(job)) worker.failedInARow += 1;
    if (this.outage.isOn || worker.failedInARow >= failedJobsMin)
      worker.slowDown(this.#host.settings());
    this.#useAttempt(job, reason, spread);
  }

  /** @param spread lengthens the pause before the next attempt by this factor */
  #useAttempt(job: OpenJob, reason: string, spread = 1): void {
    const settings = this.#host.settings();
    const { attemptsMax } = settings;
    const isOutage = this.outage.explains(job) && !this.#host.isClogged();
    // An outage gives a job `attemptsMax` new attempts at a time, or else makes its attempts last.
    const earlier = job.attempts % attemptsMax;
    const isFinal = isLastRun(job, settings);
    const isLast = earlier + 1 === attemptsMax;
    const doublings = isOutage ? policyOf(settings).outageDoublings * earlier : earlier;
    this.#count(job, reason);
    if (isFinal || (isLast && !isOutage)) this.giveUp(job, reason);
    else {
      if (isLast) this.outage.excuse(job);
      this.pause(job, spread * growingPauseMs(doublings));
    }
  }

  #count(job: OpenJob, reason: string): void {
    job.attempts += 1;
    job.reason = reason;
    this.counts.failed += 1;
  }
}
