/**
 * A node's right to be the home. It appends the home record twice a second; each append proves
 * that no other node had taken over. A lease that has ended never appends again.
 */
import { type Clock, sleep, type Timer } from '@godwit/runtime';
import { EngineError } from '@godwit/storage';
import { diskFailure } from '../disk/disk-failure.ts';
import { encodeHomeRecord, type HomeRecord, type SeenHome } from './home-record.ts';
import type { ReplicatedLog } from './replicated-log.ts';

const RENEW_MS = 500;
/** A home reads from clients for this long after it sent a record that was then confirmed. */
const LEASE_MS = 2_000;
/** The next home waits a tenth longer, since clocks run at slightly different rates. */
const OUTLAST_MS = 2_200;

export class HomeLease {
  /** Number of the record that began this lease; a later home has a higher one. */
  readonly term: number;
  /** Resolves with the reason when the lease ends. */
  readonly ended: Promise<EngineError>;
  readonly #log: ReplicatedLog;
  readonly #clock: Clock;
  readonly #previous: SeenHome;
  readonly #onEnd: (error: EngineError) => void;
  #record: HomeRecord;
  #number: number;
  #currentUntilMs = 0;
  #error: EngineError | null = null;
  #timer: Timer | null = null;
  #lastAppend: Promise<void> = Promise.resolve();
  /** The append that has not begun yet; all who ask meanwhile share it. */
  #nextAppend: Promise<void> | null = null;

  /** Appends the record after `previous`. Rejects with `locked` when another node was first. */
  static async claim(
    log: ReplicatedLog,
    clock: Clock,
    previous: SeenHome,
    changes: Partial<HomeRecord>,
  ): Promise<HomeLease> {
    const lease = new HomeLease(log, clock, previous);
    await lease.update({ phase: 'recovering', isIsolated: false, ...changes });
    return lease;
  }

  private constructor(log: ReplicatedLog, clock: Clock, previous: SeenHome) {
    const { promise, resolve } = Promise.withResolvers<EngineError>();
    this.term = previous.number + 1;
    this.ended = promise;
    this.#onEnd = resolve;
    this.#log = log;
    this.#clock = clock;
    this.#previous = previous;
    this.#record = previous.record;
    this.#number = previous.number;
  }

  get record(): HomeRecord {
    return this.#record;
  }

  /** Why the lease has ended; null while it lasts. */
  get error(): EngineError | null {
    return this.#error;
  }

  /** Whether it is certain that no other node serves clients now. */
  isCurrent(): boolean {
    const isHeld = this.#error === null && this.#record.phase !== 'released';
    return isHeld && this.#clock.monotonicMs() < this.#currentUntilMs;
  }

  /** Resolves when the previous home, should it still run, has stopped reading from clients. */
  async outlastPrevious(): Promise<void> {
    const { record, seenMs } = this.#previous;
    if (record.phase === 'released') return;
    await sleep(this.#clock, seenMs + OUTLAST_MS - this.#clock.monotonicMs());
  }

  /** Resolves when a record that was sent after this call has been appended. */
  confirm(): Promise<void> {
    if (this.#error !== null) return Promise.reject(this.#error);
    this.#nextAppend ??= this.#lastAppend.then(() => this.#append());
    this.#lastAppend = this.#nextAppend;
    return this.#nextAppend;
  }

  /** Changes the record and resolves once the change is appended. */
  update(changes: Partial<HomeRecord>): Promise<void> {
    this.#record = { ...this.#record, ...changes };
    return this.confirm();
  }

  /** Ends the lease and lets another node take over at once. Only after `outlastPrevious`. */
  async release(): Promise<void> {
    await this.update({ phase: 'released' });
    this.end(new EngineError('closed', 'this node has handed over to another'));
  }

  end(error: unknown): void {
    this.#error ??= diskFailure(error);
    this.#timer?.cancel();
    this.#onEnd(this.#error);
  }

  async #append(): Promise<void> {
    this.#nextAppend = null;
    this.#timer?.cancel();
    const sentMs = this.#clock.monotonicMs();
    if (this.#error === null) {
      const bytes = encodeHomeRecord(this.#record);
      await this.#log.append(bytes, this.#number).catch(error => this.end(error));
    }
    if (this.#error !== null) throw this.#error;
    this.#number += 1;
    this.#currentUntilMs = sentMs + LEASE_MS;
    // A failure is reported through `ended`.
    this.#timer = this.#clock.after(RENEW_MS, () => void this.confirm().catch(() => {}));
  }
}
