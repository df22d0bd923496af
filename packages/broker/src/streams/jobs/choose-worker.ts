/** Chooses the worker for a job. */
import type { QueueSettings } from '../stream-options.ts';
import { isLastRun, type OpenJob } from './job.ts';
import type { Worker } from './worker.ts';

/** A job saves one attempt for each worker that it prefers, up to this many. */
const savedAttemptsMax = 3;
/** Each of a job's last attempts waits this long for a busy worker before an idle one may have it. */
const savedMsMax = 60_000;

/**
 * The workers that may get a job which has run before: those at which it has not failed, or else the
 * one at which it failed longest ago. Stalled workers come last. While those workers are busy, any
 * sound worker may have the job, if that leaves attempts for them or the job has waited for long.
 * @param nowMs the monotonic time
 */
export function workersForRetry(
  job: OpenJob<Worker>,
  workers: Iterable<Worker>,
  settings: QueueSettings,
  nowMs: number,
): Iterable<Worker> {
  const { failedAt, withheld, state } = job;
  const able = [...workers].filter(one => one.takesJobs && !withheld?.from.has(one));
  if (able.length === 0) return workers;
  const rankOf = (one: Worker): number =>
    failedAt.lastIndexOf(one) + (one.isStalled ? failedAt.length + 1 : 0);
  const best = rankOf(lowest(able, rankOf)!);
  const preferred = able.filter(one => rankOf(one) === best);
  const hasRoom = (one: Worker): boolean => one.hasRoomFor(job, settings, true);
  const isSaved =
    job.attempts + Math.min(preferred.length, savedAttemptsMax) >= settings.attemptsMax;
  const isOverdue = state.is === 'ready' && nowMs - (state.sinceMs ?? nowMs) >= savedMsMax;
  if (preferred.some(hasRoom) || (isSaved && !isOverdue)) return preferred;
  const idle = able.filter(one => !one.isDoubtful && hasRoom(one));
  return idle.length > 0 ? idle : preferred;
}

/** The worker that has the fewest jobs to finish. */
export function soonestIdle(workers: Iterable<Worker>): Worker | null {
  return lowest(workers, ({ load }) => load);
}

/**
 * Chooses the worker with the fewest jobs.
 * @param reserved a worker that gets no job
 * @returns `busy` if no worker has room; `withheld` if those with room may not receive the job
 */
export function chooseWorker(
  job: OpenJob<Worker>,
  workers: Iterable<Worker>,
  settings: QueueSettings,
  reserved: Worker | null,
): Worker | 'busy' | 'withheld' {
  let best: Worker | 'busy' | 'withheld' = 'busy';
  let bestRank = Number.POSITIVE_INFINITY;
  // New jobs pass a row of bad ones. Only a job's single attempt is saved for a better worker.
  const heedsPauses =
    job.attempts > 0 || (isLastRun(job, settings) && hasSoundWorker(job, workers));
  for (const worker of workers) {
    if (worker === reserved || !worker.hasRoomFor(job, settings, heedsPauses)) continue;
    const rank = worker.load + (worker.isDoubtful ? settings.inflightMax : 0);
    if (job.withheld?.from.has(worker)) best = best === 'busy' ? 'withheld' : best;
    else if (rank < bestRank) [best, bestRank] = [worker, rank];
    if (bestRank === 0) break;
  }
  // A stalled worker may never begin the job, so it must not use up the last attempt.
  const isRisky = typeof best === 'object' && best.isStalled && isLastRun(job, settings);
  const isBetter = (one: Worker): boolean => one.isHealthy && !job.withheld?.from.has(one);
  return isRisky && [...workers].some(isBetter) ? 'busy' : best;
}

/** Whether a worker that is neither stalled nor failing may get the job, now or once it has room. */
function hasSoundWorker(job: OpenJob<Worker>, workers: Iterable<Worker>): boolean {
  for (const one of workers)
    if (one.takesJobs && !one.isDoubtful && !job.withheld?.from.has(one)) return true;
  return false;
}

function lowest(workers: Iterable<Worker>, rankOf: (worker: Worker) => number): Worker | null {
  let best: Worker | null = null;
  for (const one of workers) if (best === null || rankOf(one) < rankOf(best)) best = one;
  return best;
}
