/** A session's subscriptions by filter. Most sessions have only a few, which need no map. */
import type { Receiver } from '../routing/receiver.ts';
import type { Subscription } from '../routing/subscription.ts';

/** A session with more subscriptions than this gets a map. */
const listLengthMax = 8;
const none: readonly never[] = [];

export class SubscriptionSet<Target extends Receiver = Receiver> {
  /** A list is replaced at each change, so it has no spare capacity and is safe to iterate. */
  #all: readonly Subscription<Target>[] | Map<string, Subscription<Target>> = none;

  get size(): number {
    return this.#all instanceof Map ? this.#all.size : this.#all.length;
  }

  get(filter: string): Subscription<Target> | undefined {
    const all = this.#all;
    return all instanceof Map ? all.get(filter) : all.find(one => one.filter === filter);
  }

  /** Adds a subscription with a new filter. */
  add(subscription: Subscription<Target>): void {
    const all = this.#all;
    if (all instanceof Map) all.set(subscription.filter, subscription);
    else if (all.length < listLengthMax) this.#all = all.toSpliced(all.length, 0, subscription);
    else this.#all = new Map([...all, subscription].map(one => [one.filter, one]));
  }

  delete({ filter }: Subscription<Target>): void {
    const all = this.#all;
    if (all instanceof Map) all.delete(filter);
    else this.#all = all.filter(one => one.filter !== filter).slice();
  }

  /** The subscriptions, oldest first. */
  values(): Iterable<Subscription<Target>> {
    return this.#all.values();
  }

  clear(): void {
    this.#all = none;
  }
}
