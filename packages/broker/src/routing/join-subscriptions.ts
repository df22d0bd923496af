/** Builds the subscriber list of a topic that matches several filters. */
import type { Receiver } from './receiver.ts';
import { mergeSubscriptions, type Subscription } from './subscription.ts';

/**
 * Concatenates the members of the filters, and merges each receiver's subscriptions that have the
 * same Subscription Identifier. The longest list is never indexed: it may hold a whole fleet, and
 * the route is rebuilt whenever one device comes or goes.
 */
export function joinSubscriptions(lists: readonly (readonly Subscription[])[]): Subscription[] {
  const longest = lists.reduce((most, list) => (list.length > most.length ? list : most));
  const byReceiver = new Map<Receiver, Subscription[]>();
  for (const list of lists) {
    if (list !== longest) for (const { receiver } of list) byReceiver.set(receiver, []);
  }
  for (const list of lists) for (const one of list) byReceiver.get(one.receiver)?.push(one);
  const joined: Subscription[] = [];
  for (const list of lists) {
    for (const one of list) {
      const own = byReceiver.get(one.receiver);
      if (own === undefined || own.length === 1) joined.push(one);
      else if (own[0] === one) {
        for (const same of Map.groupBy(own, ({ identifier }) => identifier).values()) {
          joined.push(same.length === 1 ? same[0] : mergeSubscriptions(same));
        }
      }
    }
  }
  // The copy has no spare capacity, which the route cache would not count.
  return joined.slice();
}
