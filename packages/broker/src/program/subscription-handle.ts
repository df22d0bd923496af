/**
 * The program's end of a subscription. The broker does not refer to it, so the garbage collector
 * tells when nobody can read or end the subscription any more, as after a `break`.
 */
import type { BrokerMessage } from '../hooks/hooks.ts';
import type { BrokerSubscription } from './broker-subscription.ts';

const unreachable = new FinalizationRegistry<WeakRef<BrokerSubscription>>(
  one => void one.deref()?.unsubscribe(),
);
/** Keeps a handle alive as long as one of its loops, or its call of `each`, is. */
const handles = new WeakMap<object, SubscriptionHandle>();

export class SubscriptionHandle implements BrokerSubscription {
  readonly #subscription: BrokerSubscription;

  constructor(subscription: BrokerSubscription) {
    this.#subscription = subscription;
    unreachable.register(this, new WeakRef(subscription));
  }

  get dropped(): number {
    return this.#subscription.dropped;
  }

  [Symbol.asyncIterator](): AsyncIterator<BrokerMessage> {
    const loop = this.#subscription[Symbol.asyncIterator]();
    const leave = loop.return!.bind(loop);
    // A function that has left its loop may still refer to the iterator.
    loop.return = value => {
      handles.delete(loop);
      return leave(value);
    };
    return this.#keptBy(loop);
  }

  each(handle: (message: BrokerMessage) => unknown): Promise<void> {
    return this.#keptBy(this.#subscription.each(handle));
  }

  unsubscribe(): Promise<void> {
    return this.#subscription.unsubscribe();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.unsubscribe();
  }

  #keptBy<Reader extends object>(reader: Reader): Reader {
    handles.set(reader, this);
    return reader;
  }
}
