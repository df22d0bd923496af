/**
 * The jobs that a work queue has given up. They wait in a reader of their own, each with one more
 * user property at its end, which says why.
 */
import type { Clock } from '@godwit/runtime';
import type { Message } from '../message/message.ts';
import type { QueueReader } from '../reader/queue-reader.ts';
import type { Job } from './open-jobs.ts';
import { pageOf, readCursor } from './scan.ts';
import { expirySecondsOf, messageAt, viewAt, withProperties } from './stored-packet.ts';
import type { DeadLetter, HistoryPage, HistoryQuery, StoredMessage } from './stream-types.ts';

/** Above this size the oldest dead letters of a queue are deleted. */
export const deadBytesMax: number = 8 * 1024 * 1024;

const stepBytesMax = 1024 * 1024;
const stepMessagesMax = 1024;
/** The pause after the disk had no room. */
const retryMs = 1000;

export class DeadLetters {
  readonly reader: QueueReader;
  readonly #queue: QueueReader;
  readonly #clock: Clock;
  readonly #onStored: (job: Job<never>) => void;
  /** Jobs that are not durable here yet, with their reasons. */
  readonly #dying = new Map<Job, string>();
  #isWriting = false;

  /** @param onStored the job may now leave its queue */
  constructor(
    reader: QueueReader,
    queue: QueueReader,
    clock: Clock,
    onStored: (job: Job<never>) => void,
  ) {
    this.reader = reader;
    this.#queue = queue;
    this.#clock = clock;
    this.#onStored = onStored;
  }

  get count(): number {
    return this.reader.lastNumber - this.reader.doneUpTo;
  }

  /** @param reason in ASCII */
  add(job: Job, reason: string): void {
    job.packet = null;
    this.#dying.set(job, reason);
    void this.#write();
  }

  /** Takes back a job that has finished after all, unless it is being written already. */
  spare(job: Job): void {
    this.#dying.delete(job);
  }

  async page({ cursor, limit }: HistoryQuery): Promise<HistoryPage<DeadLetter>> {
    const { reader } = this;
    const [first, last] = cursor === undefined ? [1, reader.lastNumber] : readCursor(cursor, 2);
    const source = { reader, clock: this.#clock, span: [first, last] as const };
    const { items, next } = await pageOf(source, { limit, order: 'newest' });
    return { items: items.map(letterOf), next };
  }

  /** Moves dead letters back into the queue while it has room. One call at a time. */
  async retry(): Promise<number> {
    const { reader } = this;
    let total = 0;
    for (const last = reader.lastNumber; reader.doneUpTo < last; ) {
      const wanted = Math.min(stepMessagesMax, last - reader.doneUpTo);
      const batch = await reader.peek(0, wanted, stepBytesMax);
      if (batch === null) break;
      const jobs = Array.from(batch.numbers, (_, i) => letterOf(messageAt(batch, i)));
      const count = await this.#queue.add(jobs);
      if (count > 0) reader.done(batch.numbers[count - 1]);
      total += count;
      if (count < jobs.length) break;
    }
    return total;
  }

  /** @returns the number of deleted dead letters */
  clear(): number {
    const { count, reader } = this;
    reader.done(reader.lastNumber);
    return count;
  }

  async #write(): Promise<void> {
    if (this.#isWriting) return;
    this.#isWriting = true;
    try {
      while (this.#dying.size > 0) {
        if (await this.#writeSome()) continue;
        await new Promise<void>(go => this.#clock.after(retryMs, go));
      }
    } catch {
      // The engine reports its failure. The jobs are still in their queue at the next start.
      this.#dying.clear();
    }
    this.#isWriting = false;
  }

  /** @returns false if the disk is full */
  async #writeSome(): Promise<boolean> {
    const letters: [Job, Message][] = [];
    let bytes = 0;
    for (const [job, reason] of this.#dying) {
      const batch = await this.#queue.peek(job.number - 1, 1, 0);
      if (batch?.numbers[0] !== job.number) this.#dying.delete(job);
      if (batch === null || !this.#dying.has(job)) continue;
      const why = JSON.stringify({ reason, attempts: job.failures, arrivedAtMs: job.arrivedAtMs });
      const view = viewAt(batch, 0);
      letters.push([job, withProperties(view, [['dead-letter', why]], expirySecondsOf(view))]);
      bytes += batch.bytes.length;
      if (bytes >= stepBytesMax) break;
    }
    const messages = letters.map(([, message]) => message);
    const count = await this.reader.append(messages, { evicts: true });
    for (const [job] of letters.slice(0, count)) {
      this.#dying.delete(job);
      this.#onStored(job as Job<never>);
    }
    return count === letters.length;
  }
}

function letterOf(message: StoredMessage): DeadLetter {
  const { userProperties = [], ...others } = message.properties;
  const own = userProperties.slice(0, -1);
  const properties = own.length === 0 ? others : { ...others, userProperties: own };
  return { ...message, properties, ...JSON.parse(userProperties.at(-1)![1]) };
}
