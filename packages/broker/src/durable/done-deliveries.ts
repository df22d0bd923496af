/**
 * Takes finished deliveries out of the queues while the accept log is loaded. One absent device keeps
 * each broadcast in the log, and a start has no memory to queue them all for the whole fleet again.
 */
import type { AcceptLog } from '@godwit/storage';
import { DeliveryList } from './delivery-list.ts';
import type { DurableSession } from './durable-session.ts';

export class DoneDeliveries {
  /** The number up to which all deliveries are known to be done, by session number. */
  readonly #doneUpTo: number[] = [];
  /** The number of finished holders of each broadcast, by its position. */
  readonly #ofBroadcasts = new Map<number, number>();
  /** The finished deliveries of entries that are no broadcasts. */
  readonly #ofOthers = new DeliveryList();

  noteBroadcast(at: number): void {
    this.#ofBroadcasts.set(at, 0);
  }

  has(session: number, number: number): boolean {
    return number <= (this.#doneUpTo[session] ?? 0);
  }

  /** Notes that a session's deliveries are done up to a number, and removes them from its queue. */
  advance({ number, queue: { waiting } }: DurableSession, doneUpTo: number): void {
    this.#doneUpTo[number] = doneUpTo;
    for (; waiting.length > 0 && waiting.number <= doneUpTo; waiting.shift()) {
      const count = this.#ofBroadcasts.get(waiting.at);
      if (count === undefined) this.#ofOthers.push(0, waiting.at, 0, 0);
      else this.#ofBroadcasts.set(waiting.at, count + 1);
    }
  }

  /** Releases the entries of the removed deliveries. Call it once, when the log is loaded. */
  release(log: AcceptLog): void {
    for (const [at, count] of this.#ofBroadcasts)
      for (let i = 0; i < count; i += 1) log.release(at);
    this.#ofOthers.forEach((_, at) => void log.release(at));
    this.#ofOthers.clear();
  }
}
