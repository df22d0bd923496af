/**
 * A client's subscriptions to `$stream/NAME[@START][/FILTER]` and `$queue/NAME[/FILTER]`. Their
 * messages arrive under their own topics, without the prefix.
 */
import type { PublishPacket, SubscriptionRequest } from '@godwit/protocol/client';
import { RouteTree } from './route-tree.ts';

interface FeedRoute {
  readonly request: SubscriptionRequest;
  /** The Subscription Identifier. */
  readonly id: number;
}

const feedForm = /^(\$(stream|queue)\/[^/@]+)(?:@[^/]*)?(?:\/(.*))?$/s;

/** Whether a filter names a stream or a work queue. */
export function isFeedFilter(filter: string): boolean {
  return feedForm.test(filter);
}

/** Whether a message ends in the user property that a stream or a work queue adds. */
export function looksFed({ properties }: PublishPacket): boolean {
  const name = properties?.userProperties?.at(-1)?.[0];
  return name === 'offset' || name === 'attempt';
}

export class FeedRoutes<Route extends FeedRoute> {
  /** For each route, the offset of its last message, if it has had one from a stream. */
  readonly #offsets: Map<Route, string | undefined> = new Map();
  readonly #tree: RouteTree<Route> = new RouteTree();

  /** Ignores a route with an ordinary filter. */
  add(route: Route): void {
    const parts = feedForm.exec(route.request.filter);
    if (!parts) return;
    this.#offsets.set(route, undefined);
    this.#tree.add(parts[3] ?? '#', route);
  }

  delete(route: Route): void {
    if (!this.#offsets.delete(route)) return;
    this.#tree.delete(feedForm.exec(route.request.filter)![3] ?? '#', route);
  }

  /**
   * The routes that a message is for; undefined if it is an ordinary one.
   * @param all the client's routes by their filters as written
   */
  find({ topic, properties }: PublishPacket, all: RouteTree<Route>): Route[] | undefined {
    if (this.#offsets.size === 0) return undefined;
    const ids = properties?.subscriptionIdentifiers;
    const [name, value] = properties?.userProperties?.at(-1) ?? [];
    let routes = [...this.#offsets.keys()].filter(route => ids?.includes(route.id));
    if (routes.length === 0) {
      // An earlier process chose the identifier, or MQTT 3.x has none. The last property tells more.
      const prefix = name === 'offset' ? '$stream/' : name === 'attempt' ? '$queue/' : '';
      const isOrdinary = all.match(topic).some(route => !ids || ids.includes(route.id));
      if (isOrdinary || (ids && !prefix)) return undefined;
      routes = this.#tree.match(topic).filter(({ request }) => request.filter.startsWith(prefix));
    }
    if (name === 'offset') for (const route of routes) this.#offsets.set(route, value);
    return routes.length > 0 ? routes : undefined;
  }

  /** The request that renews a subscription. A stream continues after its last message. */
  renewal(route: Route): SubscriptionRequest {
    const { request } = route;
    const offset = Number(this.#offsets.get(route));
    const [, head, kind, topics] = feedForm.exec(request.filter) ?? [];
    if (!offset || kind !== 'stream') return request;
    return { ...request, filter: `${head}@offset:${offset + 1}${topics ? `/${topics}` : ''}` };
  }
}
