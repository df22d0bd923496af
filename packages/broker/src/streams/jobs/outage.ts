/**
 * Tells an outage of a queue's workers from bad jobs. A job is not at fault if most jobs have failed
 * since it first did. It is then held back instead of given up. A success alone ends no outage,
 * because that job may not need the service that is down.
 */
import type { OpenJob } from './open-jobs.ts';

/** Fewer failing jobs than this are never an outage. */
const failedJobsMin = 5;

interface Counts {
  /** Jobs that have failed for the first time. */
  failed: number;
  /** Jobs that have succeeded after a failure. They show that a cause outside the jobs has gone. */
  recovered: number;
  /** Jobs that have succeeded without a failure. */
  succeeded: number;
}

export class Outage<Worker> {
  /** The jobs that wait for their next try, in order. Their last attempt has failed in the outage. */
  readonly held: Set<OpenJob<Worker>> = new Set();
  readonly #counts: Counts = { failed: 0, recovered: 0, succeeded: 0 };
  /** The open jobs that have failed, each with the counts before its present series of failures. */
  readonly #failing = new Map<OpenJob<Worker>, Readonly<Counts>>();
  /** The held jobs, and those of them that are being tried. */
  readonly #excused = new Set<OpenJob<Worker>>();
  /** Jobs that have failed for the first time since the last success, including dead ones. */
  #failedInARow = 0;

  get isOn(): boolean {
    return this.#failedInARow >= failedJobsMin || this.#excused.size > 0;
  }

  /** The number of open jobs that have failed. */
  get failingJobs(): number {
    return this.#failing.size;
  }

  failed(job: OpenJob<Worker>): void {
    if (this.#failing.has(job)) return;
    this.#failing.set(job, { ...this.#counts });
    this.#counts.failed += 1;
    this.#failedInARow += 1;
  }

  /** Call it before {@link forget}. */
  succeeded(job: OpenJob<Worker>): void {
    this.#counts[this.#failing.has(job) ? 'recovered' : 'succeeded'] += 1;
    this.#failedInARow = 0;
  }

  /** Whether an outage explains the failures of a job. */
  explains(job: OpenJob<Worker>): boolean {
    const [before, now] = [this.#failing.get(job)!, this.#counts];
    const failed = Math.max(this.#failing.size, this.#failedInARow, now.failed - before.failed);
    const recovered = now.recovered - before.recovered;
    return failed >= failedJobsMin && failed + recovered > now.succeeded - before.succeeded;
  }

  hold(job: OpenJob<Worker>): void {
    this.held.add(job);
    this.#excused.add(job);
  }

  /**
   * The held jobs to try now. Once another job has recovered, a held job begins a new series of
   * attempts, since the service may fail again. While the outage lasts, only one job is tried.
   */
  due(): OpenJob<Worker>[] {
    const due: OpenJob<Worker>[] = [];
    for (const job of this.held) {
      if (this.#failing.get(job)!.recovered < this.#counts.recovered) {
        this.#failing.set(job, { ...this.#counts });
        this.#excused.delete(job);
        job.seriesFailures = 0;
      } else if (due.length > 0 && this.explains(job)) continue;
      due.push(job);
    }
    return due;
  }

  /** Forgets a job that is finished or given up. */
  forget(job: OpenJob<Worker>): void {
    if (this.#failing.delete(job)) this.#excused.delete(job);
  }

  /** Stops counting dead and deleted jobs as failing. */
  forgetEnded(): void {
    this.#failedInARow = Math.min(this.#failedInARow, this.#failing.size);
  }
}
