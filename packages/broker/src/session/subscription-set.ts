/** The subscriptions of one session by filter. Most sessions have one, for which it needs no table. */
import type { Receiver } from '../routing/receiver.ts';
import type { Subscription } from '../routing/subscription.ts';

export class SubscriptionSet<Target extends Receiver = Receiver> {
  /** While there is no table. */
  #only: Subscription<Target> | null;
  /** All of them, from the second one on. */
  #table: Map<string, Subscription<Target>> | null;

  constructor() {
    this.#only = null;
    this.#table = null;
  }

  get size(): number {
    if (this.#table !== null) return this.#table.size;
    return this.#only === null ? 0 : 1;
  }

  get(filter: string): Subscription<Target> | undefined {
    if (this.#table !== null) return this.#table.get(filter);
    return this.#only?.filter === filter ? this.#only : undefined;
  }

  /** Adds one whose filter is not there yet. */
  add(subscription: Subscription<Target>): void {
    if (this.#table === null) {
      if (this.#only === null) {
        this.#only = subscription;
        return;
      }
      this.#table = new Map([[this.#only.filter, this.#only]]);
      this.#only = null;
    }
    this.#table.set(subscription.filter, subscription);
  }

  delete({ filter }: Subscription<Target>): void {
    if (this.#table !== null) this.#table.delete(filter);
    else if (this.#only?.filter === filter) this.#only = null;
  }

  /** In the order of subscribing. */
  values(): Iterable<Subscription<Target>> {
    if (this.#table !== null) return this.#table.values();
    return this.#only === null ? [] : [this.#only];
  }

  clear(): void {
    this.#only = null;
    this.#table = null;
  }
}
