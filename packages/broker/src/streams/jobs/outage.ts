/**
 * Tells an outage of a queue's workers from bad jobs. A job is not at fault if most jobs have failed
 * since it first did. A success alone ends no outage, because that job may not need the service
 * that is down.
 */
import type { OpenJob } from './job.ts';

/** Fewer failing jobs than this are never an outage. */
export const failedJobsMin = 5;

interface Counts {
  /** Jobs that have failed for the first time. */
  failed: number;
  /** Jobs that have succeeded after a failure. They show that a cause outside the jobs has gone. */
  recovered: number;
  /** Jobs that have succeeded without a failure. */
  succeeded: number;
}

export class Outage {
  readonly #counts: Counts = { failed: 0, recovered: 0, succeeded: 0 };
  /** The open jobs that have failed, each with the counts before its failures. */
  readonly #failing = new Map<OpenJob, Readonly<Counts>>();
  /** The open jobs that have got new attempts. */
  readonly #excused = new Set<OpenJob>();
  /** Jobs that have failed for the first time since the last success, including dead ones. */
  #failedInARow = 0;

  /** All recent jobs have failed. */
  get isTotal(): boolean {
    return this.#failedInARow >= failedJobsMin;
  }

  get isOn(): boolean {
    return this.isTotal || this.#excused.size > 0;
  }

  /** The number of open jobs that have failed. */
  get failingJobs(): number {
    return this.#failing.size;
  }

  /** @returns whether this is the job's first failure */
  failed(job: OpenJob): boolean {
    if (this.#failing.has(job)) return false;
    this.#failing.set(job, { ...this.#counts });
    this.#counts.failed += 1;
    this.#failedInARow += 1;
    return true;
  }

  /** Call it before {@link forget}. */
  succeeded(job: OpenJob): void {
    this.#counts[this.#failing.has(job) ? 'recovered' : 'succeeded'] += 1;
    this.#failedInARow = 0;
  }

  /** Whether an outage explains the failures of a job. */
  explains(job: OpenJob): boolean {
    const [before, now] = [this.#failing.get(job), this.#counts];
    if (before === undefined) return false;
    const failed = Math.max(this.#failing.size, this.#failedInARow, now.failed - before.failed);
    const recovered = now.recovered - before.recovered;
    return failed >= failedJobsMin && failed + recovered > now.succeeded - before.succeeded;
  }

  /** A job gets new attempts. An outage that has ended by now does not explain their failures. */
  excuse(job: OpenJob): void {
    const now = this.#counts;
    if (now.recovered > this.#failing.get(job)!.recovered) this.#failing.set(job, { ...now });
    this.#excused.add(job);
  }

  /** Forgets a job that is finished or given up. */
  forget(job: OpenJob): void {
    if (this.#failing.delete(job)) this.#excused.delete(job);
  }

  /** Stops counting dead and deleted jobs as failing. */
  forgetEnded(): void {
    this.#failedInARow = Math.min(this.#failedInARow, this.#failing.size);
  }
}
