/**
 * Finds the subscriptions that a received message is for, by its topic and its Subscription
 * Identifiers. It also remembers ended subscriptions, because a server still sends their backlog.
 */
import type { PublishPacket, SubscribePacket, SubscriptionRequest } from '@godwit/protocol/client';
import { cachedTopicLengthMax, cachedTopicsMax, endedFiltersMax } from '../limits.ts';
import { FeedRoutes, isFeedFilter, looksFed } from './feed-routes.ts';
import type { Inbox } from './inbox.ts';
import { RouteTree } from './route-tree.ts';
import { isStableId } from './subscribe-packet.ts';

/** One filter of a subscription. */
export interface Route {
  /** The filter as it was given. */
  readonly name: string;
  /** The filter without `$share/…/`. */
  readonly path: string;
  /** The filter as sent to the server, with the options that the call asked for. */
  readonly request: SubscriptionRequest;
  /** The SUBSCRIBE packet that all filters of the call share. */
  readonly packet: SubscribePacket;
  /** Subscription Identifier, the same for all filters of a call. */
  readonly id: number;
  readonly inbox: Inbox;
  /** Whether a renewal is pending, so that the server may not know the filter. */
  isRenewing?: boolean;
}

/** The routes whose filters match one topic, and their inboxes. */
interface Matches {
  readonly routes: readonly Route[];
  readonly inboxes: ReadonlySet<Inbox>;
}

export class Routes {
  readonly feeds: FeedRoutes<Route> = new FeedRoutes();
  readonly #tree: RouteTree<Route> = new RouteTree();
  /** The matches by topic. Cleared when a filter is added or removed. */
  readonly #cache: Map<string, Matches> = new Map();
  /** The latest routes that were unsubscribed, oldest first. */
  readonly #ended: Route[] = [];
  readonly #endedTree: RouteTree<Route> = new RouteTree();
  /** The latest filters that the program removed with `client.unsubscribe`, oldest first. */
  readonly #removed: Set<string> = new Set();
  readonly #removedTree: RouteTree<string> = new RouteTree();

  add(route: Route): void {
    this.#tree.add(route.path, route);
    this.feeds.add(route);
    this.#cache.clear();
  }

  delete(route: Route): void {
    this.#tree.delete(route.path, route);
    this.feeds.delete(route);
    this.#cache.clear();
  }

  /** Ends a route. Its inbox still gets the backlog that no other subscription takes. */
  end(route: Route): void {
    this.#tree.delete(route.path, route);
    this.#cache.clear();
    this.#endedTree.add(topicsOf(route), route);
    if (this.#ended.push(route) <= endedFiltersMax) return;
    const oldest = this.#ended.shift()!;
    this.#endedTree.delete(topicsOf(oldest), oldest);
  }

  /** Records that the program wants no more messages of a filter that has no subscription. */
  remove(filter: string): void {
    this.#removedTree.add(filter, filter);
    if (this.#removed.add(filter).size <= endedFiltersMax) return;
    const [oldest] = this.#removed;
    this.#removed.delete(oldest);
    this.#removedTree.delete(oldest, oldest);
  }

  isRemoved(topic: string): boolean {
    return this.#removedTree.match(topic).length > 0;
  }

  /** The current routes with exactly this route's filter. To the server they are one subscription. */
  withFilterOf({ path, request }: Route): Route[] {
    return this.#tree.match(path).filter(other => other.request.filter === request.filter);
  }

  /**
   * The inboxes that get a message. A server may send one copy for each matching subscription, and
   * sends retained messages only for the newest.
   * @param mayWait whether the program may still repeat a subscription of an earlier process
   * @returns undefined if the message was sent for such a subscription, and must wait for it
   */
  find(packet: PublishPacket, mayWait: boolean): ReadonlySet<Inbox> | undefined {
    const fed = this.feeds.find(packet, this.#tree);
    if (fed) return inboxesOf(fed);
    const ids = packet.properties?.subscriptionIdentifiers;
    const { routes, inboxes } = this.#matches(packet.topic);
    if (ids ? ids.length === 1 && routes.length === 1 && routes[0].id === ids[0] : routes[0]) {
      return inboxes;
    }
    const ended = this.#endedTree
      .match(packet.topic)
      .filter(route => (ids ? ids.includes(route.id) : !isFeedFilter(route.path)));
    const named = [...routes.filter(route => ids?.includes(route.id)), ...ended];
    const unknown = ids?.filter(id => !named.some(route => route.id === id)) ?? [];
    if (unknown.length > 0 && routes.length > 0) {
      return mayWait && (unknown.some(isStableId) || looksFed(packet)) ? undefined : inboxes;
    }
    // Calls with the same filter are one subscription to the server, with the latest identifier.
    const filters = new Set(named.map(route => route.request.filter));
    const addressed = routes.filter(route => filters.has(route.request.filter));
    if (addressed.length > 0) return inboxesOf(addressed);
    const stillRead = ended.filter(route => !route.inbox.isReleased);
    return inboxesOf(stillRead.length > 0 ? stillRead : ended.slice(-1));
  }

  #matches(topic: string): Matches {
    let matches = this.#cache.get(topic);
    if (!matches) {
      const routes = this.#tree.match(topic);
      matches = { routes, inboxes: inboxesOf(routes) };
      if (this.#cache.size >= cachedTopicsMax) this.#cache.clear();
      if (topic.length < cachedTopicLengthMax) this.#cache.set(topic, matches);
    }
    return matches;
  }
}

function inboxesOf(routes: readonly Route[]): ReadonlySet<Inbox> {
  return new Set(routes.map(route => route.inbox));
}

/** A filter for the topics of a route's messages. Streams and queues send under any topic. */
function topicsOf({ path }: Route): string {
  return isFeedFilter(path) ? '#' : path;
}
