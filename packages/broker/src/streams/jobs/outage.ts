/**
 * Tells an outage of a queue's workers from bad jobs. If several jobs fail and no later job succeeds,
 * they are not at fault. They are then held back instead of given up, and tried one at a time.
 */
import type { Job } from './open-jobs.ts';

/** This many different jobs must fail without a success between them. */
const failedJobsMin = 5;

export class Outage<Worker> {
  /** The jobs whose last attempt has failed in the outage, in the order of their next try. */
  readonly held: Set<Job<Worker>> = new Set();
  /** The numbers of the jobs that have failed since the last success. */
  readonly #failed = new Set<number>();
  #turns = 0;
  /** The latest turn that has succeeded. */
  #succeededTurn = 0;

  get isOn(): boolean {
    return this.#failed.size >= failedJobsMin;
  }

  sent(job: Job<Worker>): void {
    this.#turns += 1;
    job.turn = this.#turns;
    job.firstTurn ||= job.turn;
  }

  /** @returns whether the outage explains the failure */
  failed(job: Job<Worker>): boolean {
    if (job.firstTurn < this.#succeededTurn) return false;
    if (!this.isOn) this.#failed.add(job.number);
    return this.isOn;
  }

  succeeded(job: Job<Worker>): void {
    this.#succeededTurn = Math.max(this.#succeededTurn, job.turn);
    this.forget();
  }

  /** Begins to count failed jobs anew. */
  forget(): void {
    if (this.#failed.size > 0) this.#failed.clear();
  }
}
