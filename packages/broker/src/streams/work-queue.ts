/**
 * One work queue on the home that keeps it. It gives the oldest ready job to the worker with the
 * fewest jobs, repeats failed attempts after a pause, and gives up on a job after the last one.
 */
import type { OutboundProgress } from '../format/progress-mark.ts';
import type { QueueReader, ReaderOwner } from '../reader/queue-reader.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import { DeadLetters } from './dead-letters.ts';
import { idOf } from './kept-stream.ts';
import { OldestTime } from './oldest-time.ts';
import { type Job as AnyJob, OpenJobs } from './open-jobs.ts';
import type { Attempt, Offer, Result } from './store-port.ts';
import { type QueueSettings, shownQueueSettings } from './stream-options.ts';
import type { QueueInfo } from './stream-types.ts';

/** The pause after a job's first failure. It doubles with each further one. */
const firstPauseMs = 1000;
const pauseMaxMs = 60_000;
/** After this time a withheld job is offered to the same workers again, since rules may change. */
const withheldMs = 60_000;

export interface Worker {
  /** Its number on its home. */
  readonly number: number;
  readonly queue: string;
  /** Upper bound on its unanswered jobs that its connection sets; 0 once it has unsubscribed. */
  window: number;
  /** Its unanswered jobs, including those that have timed out. */
  load: number;
  /** The jobs whose running attempt is with this worker. */
  readonly jobs: Set<Job>;
  send(offer: Offer): void;
}

type Job = AnyJob<Worker>;

export interface WorkQueueParts {
  readonly name: string;
  readonly reader: QueueReader;
  readonly deadReader: QueueReader;
  readonly clock: SteadyClock;
  workers(): ReadonlySet<Worker>;
}

export class WorkQueue implements ReaderOwner {
  /** Null while the queue is gone or stopped. */
  settings: QueueSettings | null = null;
  /** The broker is closing. */
  isPaused = false;
  readonly dead: DeadLetters;
  readonly oldest: OldestTime;
  readonly #parts: WorkQueueParts;
  readonly #id: number;
  readonly #open: OpenJobs<Worker>;
  /** The open jobs that wait for a worker, oldest first. Some may have finished meanwhile. */
  #ready: Job[] = [];
  readonly #counts = { attempts: 0, done: 0, failed: 0, dead: 0 };
  /** Dispatching waits for the disk. */
  #isLoading = false;
  #isScheduled = false;

  constructor(parts: WorkQueueParts) {
    const { reader, deadReader, clock } = parts;
    this.#parts = parts;
    this.#id = idOf(reader);
    this.#open = new OpenJobs(reader);
    this.oldest = new OldestTime(reader);
    this.dead = new DeadLetters(deadReader, reader, clock, job => {
      this.#counts.dead += 1;
      this.#finish(job);
      this.#schedule();
    });
    reader.owner = this;
  }

  arrived(timeMs: number): number {
    this.#schedule();
    return timeMs;
  }

  finished(): OutboundProgress['done'] {
    return this.#open.finished();
  }

  /** Hands out jobs while a worker has room, and gives up on those that have expired. */
  dispatch(): void {
    for (const job of this.#open.takeDropped()) this.#forget(job);
    const nowMs = this.#parts.clock.wallMs();
    while (this.settings !== null && !this.#isLoading && !this.isPaused) {
      const job = this.#ready[0];
      if (job === undefined) {
        if (this.#open.hasMore)
          this.#load(this.#open.read().then(jobs => this.#ready.push(...jobs)));
        return;
      }
      if (!this.#place(job, this.settings, nowMs)) return;
      this.#ready.shift();
    }
  }

  /** @param worker undefined if it has left; its success still counts */
  answered(worker: Worker | undefined, attempt: Attempt, result: Result): void {
    const job = attempt.queueId === this.#id ? this.#open.get(attempt.number) : undefined;
    if (job === undefined) return;
    if (result === 'done') {
      this.#counts.done += 1;
      this.#finish(job);
    } else if (job.holder !== worker || job.failures + 1 !== attempt.attempt) return;
    else if (typeof result === 'object') this.#fail(job, result.failure);
    else {
      if (result === 'withheld') {
        job.withheld ??= { from: new Set(), untilMs: this.#parts.clock.monotonicMs() + withheldMs };
        job.withheld.from.add(worker);
      }
      this.#takeBack(job);
    }
  }

  /** @param sent the jobs that the worker has seen; null if that is not known */
  lost(worker: Worker, sent: ReadonlySet<number> | null): void {
    for (const job of worker.jobs) {
      if (this.isPaused || sent?.has(job.number) === false) this.#takeBack(job);
      else this.#fail(job, 'the connection of the worker ended');
    }
  }

  /** Deletes all waiting jobs. @returns their number */
  purge(): number {
    const { reader } = this.#parts;
    this.dispatch();
    const { waiting } = this.#open;
    reader.done(reader.lastNumber);
    this.dispatch();
    return waiting;
  }

  /** Cancels all timers. Unfinished jobs stay in the reader. */
  stop(): void {
    this.settings = null;
    for (const job of this.#open.values()) this.#forget(job);
  }

  info(): QueueInfo {
    const { name, reader, deadReader, workers } = this.#parts;
    const { settings } = this;
    const { waiting } = this.#open;
    return {
      name,
      state: settings === null ? 'gone' : 'active',
      ...shownQueueSettings(settings),
      waitingMessages: waiting,
      inflightMessages: [...workers()].reduce((sum, { jobs }) => sum + jobs.size, 0),
      bytes: reader.stats.waitingBytes,
      oldestAtMs: waiting === 0 ? null : (this.oldest.timeMs ?? this.#parts.clock.calendarMs()),
      workers: workers().size,
      isBlocked: this.#open.isBlocked,
      deadLetters: this.dead.count,
      counts: {
        ...this.#counts,
        dropped: reader.stats.dropped,
        deadDropped: deadReader.stats.dropped,
      },
    };
  }

  /** @returns false if the job has to stay first among the ready ones */
  #place(job: Job, settings: QueueSettings, nowMs: number): boolean {
    if (this.#open.get(job.number) !== job) return true;
    if (job.expiresAtMs !== 0 && job.expiresAtMs <= nowMs) {
      this.dead.add(job, 'the message expired');
      return true;
    }
    const worker = this.#choose(job, settings.inflightMax);
    if (worker === 'busy') return false;
    if (worker === 'withheld') this.#pause(job, firstPauseMs);
    else if (job.packet !== null) this.#send(job, worker, settings.ackSeconds, nowMs);
    else {
      this.#load(this.#readAgain(job));
      return false;
    }
    return true;
  }

  /** `busy`: no worker has room. `withheld`: only those have room that may not receive the job. */
  #choose(job: Job, inflightMax: number): Worker | 'busy' | 'withheld' {
    if (job.withheld && job.withheld.untilMs <= this.#parts.clock.monotonicMs())
      job.withheld = null;
    let best: Worker | 'busy' | 'withheld' = 'busy';
    let bestRank = Number.POSITIVE_INFINITY;
    for (const worker of this.#parts.workers()) {
      if (worker.load >= Math.min(worker.window, inflightMax)) continue;
      const rank = worker.load + (worker === job.failedAt ? inflightMax : 0);
      if (job.withheld?.from.has(worker)) best = best === 'busy' ? 'withheld' : best;
      else if (rank < bestRank) [best, bestRank] = [worker, rank];
      if (bestRank === 0) break;
    }
    return best;
  }

  #send(job: Job, worker: Worker, ackSeconds: number, nowMs: number): void {
    const { number, expiresAtMs, packet } = job;
    job.packet = null;
    job.holder = worker;
    job.timer = this.#parts.clock.after(ackSeconds * 1000, () =>
      this.#fail(job, `no answer within ${ackSeconds} s`),
    );
    this.#counts.attempts += 1;
    worker.load += 1;
    worker.jobs.add(job);
    worker.send({
      worker: worker.number,
      queueId: this.#id,
      number,
      attempt: job.failures + 1,
      expirySeconds: expiresAtMs === 0 ? null : Math.ceil((expiresAtMs - nowMs) / 1000),
      packet: packet!,
    });
  }

  #fail(job: Job, reason: string): void {
    job.failedAt = job.holder;
    job.failures += 1;
    this.#counts.failed += 1;
    this.#endAttempt(job);
    if (job.failures >= (this.settings?.attemptsMax ?? Number.POSITIVE_INFINITY))
      this.dead.add(job, reason);
    else this.#pause(job, Math.min(pauseMaxMs, firstPauseMs * 2 ** (job.failures - 1)));
  }

  /** Makes a job ready that no worker has seen. */
  #takeBack(job: Job): void {
    this.#counts.attempts -= 1;
    this.#endAttempt(job);
    this.#makeReady(job);
  }

  #pause(job: Job, pauseMs: number): void {
    job.packet = null;
    job.timer = this.#parts.clock.after(pauseMs, () => this.#makeReady(job));
  }

  #makeReady(job: Job): void {
    const before = this.#ready.findLastIndex(({ number }) => number < job.number);
    this.#ready.splice(before + 1, 0, job);
    this.#schedule();
  }

  #endAttempt(job: Job): void {
    job.timer?.cancel();
    job.holder?.jobs.delete(job);
    job.holder = null;
  }

  #forget(job: Job): void {
    this.#endAttempt(job);
    this.dead.spare(job);
  }

  #finish(job: Job): void {
    this.#forget(job);
    this.#open.finish(job);
  }

  async #readAgain(job: Job): Promise<void> {
    const batch = await this.#parts.reader.peek(job.number - 1, 1, 0);
    if (batch?.numbers[0] === job.number) job.packet = batch.bytes;
    else this.#finish(job);
  }

  #load(loading: Promise<unknown>): void {
    this.#isLoading = true;
    loading.then(
      () => {
        this.#isLoading = false;
        this.#schedule();
      },
      // The engine reports its failure, and the broker stops.
      () => {},
    );
  }

  /** Dispatches after other clients have had a turn. */
  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#parts.clock.defer(() => {
      this.#isScheduled = false;
      if (this.settings !== null) this.dispatch();
    });
  }
}
