/**
 * One work queue on the home that keeps it. It gives the oldest ready job to the worker with the
 * fewest jobs, repeats failed attempts after a pause, and gives up on a job after the last one.
 * An attempt fails only for a job that the worker has begun, and that is to blame.
 */
import type { Random } from '@godwit/runtime';
import type { OutboundProgress } from '../../format/progress-mark.ts';
import type { QueueReader, ReaderOwner } from '../../reader/queue-reader.ts';
import type { SteadyClock } from '../../time/steady-clock.ts';
import { idOf } from '../kept-stream.ts';
import { OldestTime } from '../oldest-time.ts';
import { pageOf, readCursor } from '../scan.ts';
import type { JobAttempt, Leave, Result } from '../store-port.ts';
import { type QueueSettings, shownQueueSettings } from '../stream-options.ts';
import type { HistoryPage, HistoryQuery, QueueInfo, WaitingJob } from '../stream-types.ts';
import { DeadLetters } from './dead-letters.ts';
import { type OpenJob as AnyJob, OpenJobs } from './open-jobs.ts';
import { Outage } from './outage.ts';
import { chooseWorker, firstJobOf, isSuspect, soonestIdle, type Worker } from './worker.ts';

/** The pause after a job's first failure. It doubles with each further one. */
const firstPauseMs = 1000;
const pauseMaxMs = 60_000;
/** After this time a withheld job is offered to the same workers again, since rules may change. */
const withheldMs = 60_000;
/** After this many orderly stops with one job, a further stop counts as a crash. */
const stopsMax = 10;
/** A queue reports a worker with QoS 0 for this long after its last job. */
const qos0ReportMs = 600_000;

type OpenJob = AnyJob<Worker>;

export interface WorkQueueParts {
  readonly name: string;
  readonly reader: QueueReader;
  readonly deadReader: QueueReader;
  readonly clock: SteadyClock;
  readonly random: Random;
  workers(): ReadonlySet<Worker>;
}

/** Workers may be away for this long, as during their restart, before the queue reports it. */
const secondsWithoutWorkerMax = 60;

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
  #ready: OpenJob[] = [];
  /** The ready jobs that must run alone, oldest first. */
  readonly #suspects: OpenJob[] = [];
  readonly #outage = new Outage<Worker>();
  #qos0UntilMs = 0;
  /** For how many seconds jobs have waited while no worker was connected. */
  #secondsWithoutWorker = 0;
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
    const suspects = this.#suspects;
    while (this.#isDispatching && suspects.length > 0 && this.#place(suspects[0], null, nowMs)) {
      suspects.shift();
    }
    if (!this.#isDispatching) return;
    const { inflightMax } = this.settings!;
    const reserved = suspects.length > 0 ? soonestIdle(this.#parts.workers(), inflightMax) : null;
    while (this.#isDispatching) {
      const job = this.#ready[0];
      if (job === undefined) {
        if (this.#open.hasMore)
          this.#load(this.#open.read().then(jobs => this.#ready.push(...jobs)));
        return;
      }
      if (!this.#place(job, reserved, nowMs)) return;
      this.#ready.shift();
    }
  }

  /** Runs once a second. It tries jobs that an outage holds back, and relieves stalled workers. */
  tick(): void {
    const { held } = this.#outage;
    const due = held.size > 0 && this.#isClogged ? [...held] : this.#outage.due();
    for (const job of due) this.#resume(job);
    const workers = [...this.#parts.workers()];
    const isAlone = workers.length === 0 && this.#open.waiting > 0;
    this.#secondsWithoutWorker = isAlone ? this.#secondsWithoutWorker + 1 : 0;
    if (workers.some(({ isStalled, window }) => !isStalled && window > 0)) {
      for (const { isStalled, isConcurrent, jobs } of workers) {
        if (isStalled && !isConcurrent) for (const job of [...jobs].reverse()) this.#takeBack(job);
      }
    }
    this.dispatch();
  }

  /** A concurrent worker has shown a sign of life, which gives its jobs more time. */
  heardFrom(worker: Worker): void {
    worker.isStalled = false;
    for (const job of worker.jobs) this.#setDeadline(job);
  }

  /** @param worker undefined if it has left; its success still counts */
  answered(worker: Worker | undefined, attempt: JobAttempt, result: Result): void {
    const job = attempt.queueId === this.#id ? this.#open.get(attempt.number) : undefined;
    if (job === undefined) return;
    if (result === 'done') {
      this.#counts.done += 1;
      this.#outage.succeeded(job);
      this.#finish(job);
    } else if (job.holder !== worker || job.failures + 1 !== attempt.attempt) return;
    else if (typeof result === 'object') {
      if (result.isFinal) this.#giveUp(job, result.failure);
      else this.#fail(job, result.failure);
    } else {
      if (result === 'withheld') {
        job.withheld ??= { from: new Set(), untilMs: this.#parts.clock.monotonicMs() + withheldMs };
        job.withheld.from.add(worker);
      }
      this.#takeBack(job);
    }
  }

  /** @param leave null if the worker's home is lost, which is no job's fault */
  lost(worker: Worker, leave: Leave | null): void {
    const sent = leave === null ? null : new Set(leave.sent);
    const jobs = [...worker.jobs];
    const seen = jobs.filter(({ number }) => sent?.has(number) ?? true);
    for (const job of jobs.toReversed()) {
      if (this.isPaused || sent?.has(job.number) === false) this.#takeBack(job);
    }
    if (this.isPaused || seen.length === 0) return;
    if (leave?.isOrderly) seen[0].stops += 1;
    const isCrash = leave !== null && (!leave.isOrderly || seen[0].stops > stopsMax);
    for (const job of seen) {
      const isAlone = seen.length === 1 && (!leave?.hasOtherJobs || isSuspect(job));
      if (isCrash) job.crashes += 1;
      // Different pauses part this job from the jobs of other queues that crashed with it.
      const spread = leave?.hasOtherJobs ? 1 + this.#parts.random.uint32() / 2 ** 32 : 1;
      if (isCrash && isAlone) this.#fail(job, 'the connection of the worker ended', spread);
      // The pause lets a stored session come back and answer.
      else this.#takeBack(job, firstPauseMs);
    }
  }

  async jobs({ cursor, limit }: HistoryQuery): Promise<HistoryPage<WaitingJob>> {
    const { reader, clock } = this.#parts;
    const [first, last] = cursor === undefined ? [1, reader.lastNumber] : readCursor(cursor, 2);
    const source = { reader, clock, span: [first, last] as const };
    const { items, next } = await pageOf(source, { limit }, one => this.#open.isWaiting(one));
    const shown = items.map((message): WaitingJob => {
      const job = this.#open.get(message.offset);
      const state = job?.holder ? 'sent' : job && this.#isResting(job) ? 'paused' : 'ready';
      return { ...message, state, attempts: job?.failures ?? 0, reason: job?.reason ?? null };
    });
    return { items: shown, next };
  }

  /** Ends a job's pause. @returns 0 if it has none */
  retryJob(number: number): number {
    const job = this.#open.get(number);
    if (job === undefined || !this.#isResting(job)) return 0;
    this.#resume(job);
    return 1;
  }

  /** Queues one dead letter again, or all. @returns their number */
  retryDead(offset?: number): Promise<number> {
    // A job that is retried gets a new number, and must not pass for another failing job.
    this.#outage.forgetEnded();
    return offset === undefined ? this.dead.retry() : this.dead.retryOne(offset);
  }

  /** Deletes one waiting job. @returns 0 if there is no such job */
  delete(number: number): number {
    if (!this.#open.isWaiting(number)) return 0;
    const job = this.#open.get(number);
    if (job === undefined) this.#open.skip(number);
    else this.#finish(job);
    this.dispatch();
    return 1;
  }

  /** Deletes all waiting jobs. @returns their number */
  purge(): number {
    const { reader } = this.#parts;
    this.dispatch();
    const { waiting } = this.#open;
    reader.done(reader.lastNumber);
    this.dispatch();
    this.#outage.forgetEnded();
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
      bytes: reader.stats.waitingBytes + this.dead.chargedBytes,
      oldestAtMs: waiting === 0 ? null : (this.oldest.calendarMs ?? this.#parts.clock.calendarMs()),
      workers: workers().size,
      isBlocked: this.#open.isBlocked,
      isFailing: this.#outage.isOn && waiting > 0,
      lacksWorkers: this.#secondsWithoutWorker >= secondsWithoutWorkerMax,
      hasQos0Worker: this.#parts.clock.monotonicMs() < this.#qos0UntilMs,
      deadLetters: this.dead.count,
      counts: {
        ...this.#counts,
        dropped: reader.stats.dropped,
        deadDropped: deadReader.stats.dropped,
      },
    };
  }

  get #isDispatching(): boolean {
    return this.settings !== null && !this.#isLoading && !this.isPaused;
  }

  /** Finished jobs behind the failing ones fill the queue, so holding those back would stop it. */
  get #isClogged(): boolean {
    const { lastNumber, doneUpTo, waitingBytes } = this.#parts.reader.stats;
    const finished = lastNumber - doneUpTo - this.#open.waiting;
    const isTight = this.#open.isBlocked || 2 * waitingBytes > (this.settings?.bytesMax ?? 0);
    return isTight && finished > this.#outage.failingJobs;
  }

  /** Whether a job waits for the end of a pause or of an outage. */
  #isResting(job: OpenJob): boolean {
    return job.holder === null && (job.timer !== null || this.#outage.held.has(job));
  }

  /** @returns false if the job has to stay first among the ready ones */
  #place(job: OpenJob, reserved: Worker | null, nowMs: number): boolean {
    if (this.#open.get(job.number) !== job) return true;
    if (job.expiresAtMs !== 0 && job.expiresAtMs <= nowMs) {
      this.dead.add(job, 'the message expired');
      return true;
    }
    const { clock, workers } = this.#parts;
    if (job.withheld && job.withheld.untilMs <= clock.monotonicMs()) job.withheld = null;
    const worker = chooseWorker(job, workers(), this.settings!.inflightMax, reserved);
    if (worker === 'busy') return false;
    if (worker === 'withheld') this.#pause(job, firstPauseMs);
    else if (job.packet !== null) this.#send(job, worker, nowMs);
    else {
      this.#load(this.#readAgain(job));
      return false;
    }
    return true;
  }

  #send(job: OpenJob, worker: Worker, nowMs: number): void {
    const { number, expiresAtMs, packet } = job;
    job.packet = null;
    job.holder = worker;
    if (worker.isConcurrent || worker.jobs.size === 0) this.#begin(job);
    if (worker.isQos0) this.#qos0UntilMs = this.#parts.clock.monotonicMs() + qos0ReportMs;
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

  /** Starts the time of a job that its worker works on from now. */
  #begin(job: OpenJob): void {
    job.begunAtMs = this.#parts.clock.monotonicMs();
    this.#setDeadline(job);
  }

  #setDeadline(job: OpenJob): void {
    if (this.settings === null) return;
    const { clock } = this.#parts;
    const { ackSeconds, workSecondsMax } = this.settings;
    const leftMs =
      job.begunAtMs + Math.max(ackSeconds, workSecondsMax) * 1000 - clock.monotonicMs();
    const isLast = workSecondsMax > ackSeconds && leftMs <= ackSeconds * 1000;
    job.timer?.cancel();
    job.timer = clock.after(Math.max(0, Math.min(leftMs, ackSeconds * 1000)), () => {
      const worker = job.holder!;
      const isBehindHung = worker.isStalled && job.failedAt !== worker && !isLast;
      // Any of a silent concurrent worker's jobs may have frozen it, as in a crash.
      const hasOthers = worker.jobs.size > 1 || worker.isStalled;
      const isShared = worker.isConcurrent && hasOthers && !isLast && !isSuspect(job);
      if (isShared) job.crashes += 1;
      worker.isStalled = true;
      if (isBehindHung || isShared) this.#takeBack(job);
      else if (isLast) this.#fail(job, `not finished within ${workSecondsMax} s`);
      else this.#fail(job, `no answer within ${ackSeconds} s`);
    });
  }

  /** @param spread lengthens the pause by this factor */
  #fail(job: OpenJob, reason: string, spread = 1): void {
    const attemptsMax = this.settings?.attemptsMax ?? Number.POSITIVE_INFINITY;
    const isLast = job.seriesFailures + 1 >= attemptsMax;
    this.#outage.failed(job);
    if (isLast && (!this.#outage.explains(job) || this.#isClogged)) {
      this.#giveUp(job, reason);
      return;
    }
    this.#endFailedAttempt(job, reason);
    if (isLast) {
      this.#outage.hold(job);
      return;
    }
    // Workers never see an attempt above `attemptsMax`.
    if (job.failures + 1 < attemptsMax) job.failures += 1;
    this.#pause(job, Math.min(pauseMaxMs, spread * firstPauseMs * 2 ** job.seriesFailures));
    job.seriesFailures += 1;
  }

  /** Makes a dead letter of a job whose attempt has failed. */
  #giveUp(job: OpenJob, reason: string): void {
    this.#endFailedAttempt(job, reason);
    this.#outage.forget(job);
    job.failures += 1;
    this.dead.add(job, reason);
  }

  #endFailedAttempt(job: OpenJob, reason: string): void {
    job.failedAt = job.holder;
    job.reason = reason;
    this.#counts.failed += 1;
    this.#endAttempt(job);
  }

  /** Ends an attempt that does not count. */
  #takeBack(job: OpenJob, pauseMs = 0): void {
    this.#counts.attempts -= 1;
    this.#endAttempt(job);
    if (pauseMs > 0) this.#pause(job, pauseMs);
    else this.#resume(job);
  }

  #pause(job: OpenJob, pauseMs: number): void {
    job.packet = null;
    job.timer = this.#parts.clock.after(pauseMs, () => this.#resume(job));
  }

  /** Makes a job ready that no worker has. */
  #resume(job: OpenJob): void {
    this.#endAttempt(job);
    const list = isSuspect(job) ? this.#suspects : this.#ready;
    list.splice(list.findLastIndex(({ number }) => number < job.number) + 1, 0, job);
    this.#schedule();
  }

  /** Ends a job's attempt or its pause. Its worker then begins the next job that it has. */
  #endAttempt(job: OpenJob): void {
    const { holder } = job;
    job.timer?.cancel();
    job.timer = null;
    job.holder = null;
    this.#outage.held.delete(job);
    holder?.jobs.delete(job);
    const next = holder && firstJobOf(holder);
    if (next?.timer === null) this.#begin(next);
  }

  #forget(job: OpenJob): void {
    this.#endAttempt(job);
    this.#outage.forget(job);
    this.dead.spare(job);
  }

  #finish(job: OpenJob): void {
    this.#forget(job);
    this.#open.finish(job);
  }

  async #readAgain(job: OpenJob): Promise<void> {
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
