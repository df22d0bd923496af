/**
 * Finds the subscriptions that a received message is for, by its topic and its Subscription
 * Identifiers. It also remembers ended subscriptions, because a server still sends their backlog.
 */
import type {
  PublishPacket,
  SubscribePacket,
  SubscriptionRequest,
} from '@godwit/protocol/internal/client';
import { cachedTopicLengthMax, cachedTopicsMax, endedFiltersMax } from '../limits.ts';
import { warnOnce } from '../unknown-names.ts';
import { FeedRoutes, feedKind, isFeedFilter } from './feed-routes.ts';
import type { Inbox } from './inbox.ts';
import { RouteTree } from './route-tree.ts';
import { lacking } from './seen-topics.ts';
import { isStableId, stableId } from './subscribe-packet.ts';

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

const noMatches: Matches = { routes: [], inboxes: new Set() };

export class Routes {
  readonly feeds: FeedRoutes<Route> = new FeedRoutes();
  readonly #tree: RouteTree<Route> = new RouteTree();
  /** The matches by topic. Cleared when a filter is added or removed. */
  readonly #cache: Map<string, Matches> = new Map();
  #last: Matches = noMatches;
  /** The latest routes that were unsubscribed, oldest first. */
  readonly #ended: Route[] = [];
  readonly #endedTree: RouteTree<Route> = new RouteTree();
  /** The latest filters that the program removed with `client.unsubscribe`, by their `stableId`. */
  readonly #removed: Map<number, string> = new Map();
  readonly #removedTree: RouteTree<string> = new RouteTree();
  readonly #identifiesOnlyFeeds: boolean;

  /** @param identifiesOnlyFeeds whether ordinary subscriptions have no Subscription Identifier */
  constructor(identifiesOnlyFeeds: boolean) {
    this.#identifiesOnlyFeeds = identifiesOnlyFeeds;
  }

  add(route: Route): void {
    this.#tree.add(route.path, route);
    this.feeds.add(route);
    this.#forgetMatches();
  }

  delete(route: Route): void {
    this.#tree.delete(route.path, route);
    this.feeds.delete(route);
    this.#forgetMatches();
  }

  /** Ends a route. Its inbox still gets the backlog that no other subscription takes. */
  end(route: Route): void {
    this.#tree.delete(route.path, route);
    this.#forgetMatches();
    this.#endedTree.add(topicsOf(route), route);
    if (this.#ended.push(route) <= endedFiltersMax) return;
    const oldest = this.#ended.shift()!;
    this.#endedTree.delete(topicsOf(oldest), oldest);
  }

  /** Records that the program wants no more messages of a filter that has no subscription. */
  remove(filter: string): void {
    this.#removedTree.add(filter, filter);
    if (this.#removed.set(stableId([filter]), filter).size <= endedFiltersMax) return;
    const [[id, oldest]] = this.#removed;
    this.#removed.delete(id);
    this.#removedTree.delete(oldest, oldest);
  }

  /** Whether a message was sent for a filter that the program has removed. */
  isRemoved(packet: PublishPacket): boolean {
    const ids = packet.properties?.subscriptionIdentifiers;
    if (ids && feedKind(packet)) return ids.every(id => this.#removed.has(id));
    return this.#removedTree.match(packet.topic).length > 0;
  }

  /** Whether a stream, a work queue or an ended subscription has the identifier. */
  hasUsed(id: number): boolean {
    return this.feeds.has(id) || this.#ended.some(route => route.id === id);
  }

  /** Leaves out the inboxes that would get a retained message only because another has subscribed. */
  withoutRepeats(inboxes: ReadonlySet<Inbox>, packet: PublishPacket): Iterable<Inbox> {
    if (!packet.retain || packet.dup || inboxes.size < 2) return inboxes;
    const routes = this.#matches(packet.topic).routes.filter(route => inboxes.has(route.inbox));
    const asking = routes.filter(({ request }) => request.retainHandling !== 2);
    const mayBeLive =
      asking.length === 0 || routes.some(({ request }) => request.retainAsPublished);
    return mayBeLive ? inboxes : lacking([...inboxesOf(asking)], packet);
  }

  /** The current routes with exactly this route's filter. To the server they are one subscription. */
  withFilterOf({ path, request }: Route): Route[] {
    return this.#tree.match(path).filter(other => other.request.filter === request.filter);
  }

  /**
   * The inboxes that get a message. A server may send one copy for each matching subscription, and
   * sends retained messages only for the newest.
   * @param mayWait whether the program may still repeat a subscription of an earlier process
   * @param isComplete whether no call of `subscribe` is pending
   * @returns undefined if the message was sent for an earlier process's subscription, and must wait for it
   */
  find(
    packet: PublishPacket,
    mayWait: boolean,
    isComplete: boolean,
  ): ReadonlySet<Inbox> | undefined {
    const ids = packet.properties?.subscriptionIdentifiers;
    const isOrdinary = this.#identifiesOnlyFeeds && !ids && !feedKind(packet);
    const fed = !isOrdinary && this.feeds.find(packet, this.#tree);
    if (fed) return inboxesOf(fed);
    const { routes, inboxes } = this.#matches(packet.topic);
    if (ids ? ids.length === 1 && routes.length === 1 && routes[0].id === ids[0] : routes[0]) {
      return inboxes;
    }
    const ended = this.#endedTree
      .match(packet.topic)
      .filter(route => (ids ? ids.includes(route.id) : !isFeedFilter(route.path)));
    const named = [...routes.filter(route => ids?.includes(route.id)), ...ended];
    const unknown = ids?.filter(id => !named.some(route => route.id === id)) ?? [];
    const kind = feedKind(packet);
    // Without `job-id`, the property `attempt` may be a publisher's own.
    const isFed =
      kind === '$queue/' ? packet.properties?.userProperties?.at(-2)?.[0] === 'job-id' : !!kind;
    if (unknown.length > 0 && named.length === 0 && isFed) {
      return inboxesOf(this.feeds.findHeir(packet, unknown[0], isComplete) ?? []);
    }
    if (unknown.length > 0 && routes.length > 0) {
      const isAwaited = unknown.some(id => (kind || isStableId(id)) && !this.#removed.has(id));
      if (isAwaited && mayWait) return undefined;
      if (isAwaited && !kind) {
        warnOnce(
          `${routes[0].name} got a message for an earlier start's filter; if you no longer use that filter, messages may come twice until you remove it with client.unsubscribe(filter)`,
        );
      }
      return inboxes;
    }
    // Calls with the same filter are one subscription to the server, with the latest identifier.
    const filters = new Set(named.map(route => route.request.filter));
    const addressed = routes.filter(route => filters.has(route.request.filter));
    if (addressed.length > 0) return inboxesOf(addressed);
    const stillRead = ended.filter(route => !route.inbox.isReleased);
    return inboxesOf(stillRead.length > 0 ? stillRead : ended.slice(-1));
  }

  #forgetMatches(): void {
    this.#cache.clear();
    this.#last = noMatches;
  }

  #matches(topic: string): Matches {
    let matches = this.#cache.get(topic);
    if (!matches) {
      const routes = this.#tree.match(topic);
      // Most topics have the same routes as the one before.
      const { routes: before } = this.#last;
      if (routes.length !== before.length || routes.some((route, at) => route !== before[at]))
        this.#last = { routes, inboxes: inboxesOf(routes) };
      matches = this.#last;
      // A fleet sends in turn, so a full cache that made room would never be of use.
      if (this.#cache.size < cachedTopicsMax && topic.length < cachedTopicLengthMax)
        this.#cache.set(topic, matches);
    }
    return matches;
  }
}

/** Whether a subscription reads only streams and work queues. */
export function isFeed(routes: readonly Route[]): boolean {
  return routes.every(route => isFeedFilter(route.request.filter));
}

function inboxesOf(routes: readonly Route[]): ReadonlySet<Inbox> {
  return new Set(routes.map(route => route.inbox));
}

/** A filter for the topics of a route's messages. Streams and queues send under any topic. */
function topicsOf({ path }: Route): string {
  return isFeedFilter(path) ? '#' : path;
}
