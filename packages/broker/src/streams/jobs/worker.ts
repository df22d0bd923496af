/** A worker as its queue sees it, and the choice of the worker for a job. */

import type { Offer } from '../store-port.ts';
import type { OpenJob } from './open-jobs.ts';

export interface Worker {
  /** Its number on its home. */
  readonly number: number;
  readonly queue: string;
  /** Upper bound on its unanswered jobs that its connection sets; 0 once it has unsubscribed. */
  window: number;
  /** Its unanswered jobs, including those that have timed out. */
  load: number;
  /** It begins each job on arrival. Any other worker is taken to work on its oldest job only. */
  isConcurrent: boolean;
  isQos0: boolean;
  /** One of its jobs has timed out, and it has shown no sign of life since. */
  isStalled: boolean;
  /** The jobs whose running attempt is with this worker, oldest first. */
  readonly jobs: Set<OpenJob<Worker>>;
  send(offer: Offer): void;
}

/** A job that was with this many crashed workers runs alone, so that the next crash proves its fault. */
const sharedCrashesMax = 2;

export function isSuspect(job: OpenJob<Worker>): boolean {
  return job.crashes >= sharedCrashesMax;
}

export function firstJobOf({ jobs }: Worker): OpenJob<Worker> | undefined {
  return jobs.values().next().value;
}

/** The worker that is kept free for a suspect job: the one that has the fewest jobs to finish. */
export function soonestIdle(workers: Iterable<Worker>, inflightMax: number): Worker | null {
  const rankOf = ({ jobs, isStalled }: Worker): number =>
    jobs.size + (isStalled ? inflightMax + 1 : 0);
  let best: Worker | null = null;
  for (const worker of workers) {
    const hasSlot = worker.load - worker.jobs.size < Math.min(worker.window, inflightMax);
    if (hasSlot && (best === null || rankOf(worker) < rankOf(best))) best = worker;
  }
  return best;
}

/**
 * Chooses the worker with the fewest jobs. A stalled worker is chosen only if all are stalled.
 * @param reserved a worker that gets no job
 * @returns `busy` if no worker has room; `withheld` if those with room may not receive the job
 */
export function chooseWorker(
  job: OpenJob<Worker>,
  workers: Iterable<Worker>,
  inflightMax: number,
  reserved: Worker | null,
): Worker | 'busy' | 'withheld' {
  let best: Worker | 'busy' | 'withheld' = 'busy';
  let bestRank = Number.POSITIVE_INFINITY;
  let hasHealthy = false;
  for (const worker of workers) {
    const isWithheld = job.withheld?.from.has(worker);
    hasHealthy ||= !worker.isStalled && worker.window > 0 && !isWithheld;
    if (worker === reserved || worker.load >= Math.min(worker.window, inflightMax)) continue;
    if (worker.jobs.size > 0 && (isSuspect(job) || isSuspect(firstJobOf(worker)!))) continue;
    const penalty = worker.isStalled ? 2 : worker === job.failedAt ? 1 : 0;
    const rank = worker.load + penalty * inflightMax;
    if (isWithheld) best = best === 'busy' ? 'withheld' : best;
    else if (rank < bestRank) [best, bestRank] = [worker, rank];
    if (bestRank === 0) break;
  }
  const isHung = typeof best === 'object' && best.isStalled;
  return isHung && hasHealthy ? 'busy' : best;
}
