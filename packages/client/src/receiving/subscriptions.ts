/**
 * Creates and ends a client's subscriptions, renews them after a lost session, and routes each
 * message to the matching ones.
 */
import {
  type PublishPacket,
  type QoS,
  type SubscribePacket,
  type SubscriptionRequest,
  type UnsubscribePacket,
  unspecifiedError,
} from '@godwit/protocol/client';
import * as packetType from '@godwit/protocol/packet-types';
import type { CallOptions, SubscribeInit } from '../call-options.ts';
import type { Answered, Request, Requests } from '../engine/requests.ts';
import type { Session } from '../engine/session.ts';
import { type MqttError, SubscribeError } from '../errors.ts';
import { cachedTopicLengthMax, cachedTopicsMax } from '../limits.ts';
import { Message } from '../message/message.ts';
import type { Receipt } from '../message/receipt.ts';
import type { Subscription } from '../message/subscription.ts';
import { FeedRoutes } from './feed-routes.ts';
import { Inbox } from './inbox.ts';
import { RouteTree } from './route-tree.ts';
import { pathOf, subscribePacket } from './subscribe-packet.ts';

/** One filter of a subscription. */
interface Route {
  /** The filter as it was given. */
  readonly name: string;
  /** The filter without `$share/…/`. */
  readonly path: string;
  /** The filter and its options as sent to the server. */
  readonly request: SubscriptionRequest;
  /** The SUBSCRIBE packet that all filters of the call share. */
  readonly packet: SubscribePacket;
  /** Subscription Identifier, the same for all filters of a call. */
  readonly id: number;
  readonly inbox: Inbox;
  /** Whether a renewal is pending, so that the server may not know the filter. */
  isRenewing?: boolean;
}

export class Subscriptions {
  readonly #session: Session;
  readonly #requests: Requests;
  /** The filters of each subscription, kept until the server has confirmed its end. */
  readonly #routes: Map<Inbox, readonly Route[]> = new Map();
  readonly #tree: RouteTree<Route> = new RouteTree();
  readonly #feeds: FeedRoutes<Route> = new FeedRoutes();
  /** The matching inboxes by topic. Cleared when a filter is added or removed. */
  readonly #cache: Map<string, ReadonlySet<Inbox>> = new Map();
  #lastId: number;

  constructor(session: Session, requests: Requests) {
    this.#session = session;
    this.#requests = requests;
    // A random start below 2^27 is unlikely to repeat the identifiers of an earlier process.
    this.#lastId = session.random.uint32() >>> 5;
  }

  async subscribe(
    filter: string | readonly string[],
    options: SubscribeInit & CallOptions,
  ): Promise<Subscription> {
    const names = namesOf(filter);
    const { share } = options;
    // [MQTT-4.8.2-2] The text after a slash would become part of the filter.
    if (share?.includes('/')) throw new RangeError(`not a share name: ${JSON.stringify(share)}`);
    const id = options.subscriptionIdentifier ?? ++this.#lastId;
    const packet = subscribePacket(
      this.#session.version,
      names.map(name => (share === undefined ? name : `$share/${share}/${name}`)),
      options,
      id,
    );
    const inbox: Inbox = new Inbox(this.#session, options, until =>
      this.#endSubscription(inbox, until),
    );
    const routes = packet.subscriptions.map(
      (request, at): Route => ({
        name: names[at],
        path: pathOf(request.filter),
        request,
        packet,
        id,
        inbox,
      }),
    );
    // Messages may come before SUBACK, and those of a resumed session before SUBSCRIBE.
    this.#routes.set(inbox, routes);
    this.#cache.clear();
    for (const route of routes) {
      this.#tree.add(route.path, route);
      this.#feeds.add(route);
    }
    try {
      const answered = await this.#requests.ask(packet, options, () => {
        // If unsubscribing fails too, the messages raise 'unhandled'.
        this.#unsubscribeUnused(routes, {}).catch(() => {});
      });
      this.#onAnswered(routes, answered);
      if (inbox.granted.size === 0)
        throw new SubscribeError(inbox.refused, answered.properties?.reasonString);
    } catch (error) {
      this.#release(inbox);
      throw error;
    }
    return inbox;
  }

  async unsubscribe(
    filter: string | readonly string[],
    options: CallOptions,
  ): Promise<ReadonlyMap<string, number>> {
    const names = namesOf(filter);
    names.forEach(pathOf);
    const packet: UnsubscribePacket = { type: packetType.unsubscribe, packetId: 0, filters: names };
    const { reasonCodes } = await this.#requests.ask(packet, options);
    return new Map(names.map((name, at) => [name, reasonCodes[at] ?? 0]));
  }

  /** Gives a message to every matching subscription. Each must answer the receipt. */
  deliver(packet: PublishPacket, receipt?: Receipt): void {
    const message = (): Message => new Message(packet, receipt?.share());
    const ids = packet.properties?.subscriptionIdentifiers;
    let inboxes = this.#inboxesFor(packet.topic);
    const fed = this.#feeds.find(packet, this.#tree);
    if (fed) inboxes = new Set(fed.map(route => route.inbox));
    else if (ids && inboxes.size > 1) inboxes = this.#addressees(packet.topic, ids);
    for (const inbox of inboxes) inbox.push(message());
    if (inboxes.size > 0) return;
    const unhandled = message();
    this.#session.emit('unhandled', unhandled);
    unhandled.ack();
  }

  /**
   * Trims unread messages after a lost session, because the server may now send a full window more.
   */
  lost(): void {
    const receiveMaximum = this.#session.connect.properties?.receiveMaximum ?? 65_535;
    for (const inbox of this.#routes.keys()) inbox.trim(receiveMaximum);
  }

  /** Subscribes again to all granted filters, which the server may have forgotten. */
  renew(): void {
    const requests = [...this.#routes].flatMap(([inbox, routes]) => {
      const due = routes.filter(route => inbox.granted.has(route.name) && !route.isRenewing);
      return inbox.isReleased || due.length === 0 ? [] : [this.#renewal(due)];
    });
    this.#requests.askFirst(requests);
  }

  /** Ends all subscriptions because the client has ended. Readers get `error`, if there is one. */
  close(error: MqttError | undefined): void {
    for (const inbox of this.#routes.keys()) {
      if (error) inbox.end(error);
      else inbox.release();
    }
    this.#routes.clear();
  }

  /** Builds the request that renews filters of one subscription. */
  #renewal(routes: readonly Route[]): Request {
    for (const route of routes) route.isRenewing = true;
    return {
      packet: {
        ...routes[0].packet,
        packetId: 0,
        subscriptions: routes.map(route => this.#feeds.renewal(route)),
      },
      resolve: answered => this.#onAnswered(routes, answered),
      reject: error => {
        // Retry the filters one by one, so that an unsupported one does not fail the others.
        if (routes.length === 1) this.#onRefused(routes[0], error as MqttError);
        else this.#requests.askFirst(routes.map(route => this.#renewal([route])));
      },
    };
  }

  #onAnswered(routes: readonly Route[], { reasonCodes, properties }: Answered): void {
    for (const [at, route] of routes.entries()) {
      const code = reasonCodes[at];
      route.isRenewing = false;
      if (code < 0x80) route.inbox.granted.set(route.name, code as QoS);
      else
        this.#onRefused(
          route,
          new SubscribeError(new Map([[route.name, code]]), properties?.reasonString),
        );
    }
  }

  /** Handles a filter that the server refused, initially or on renewal. */
  #onRefused(route: Route, error: MqttError): void {
    const { name, inbox } = route;
    const wasGranted = inbox.granted.delete(name);
    inbox.refused.set(name, error.reasonCode ?? unspecifiedError);
    // The subscription has ended in the meantime.
    if (inbox.isReleased || !this.#routes.has(inbox)) return;
    this.#drop(route);
    if (!wasGranted) return;
    if (inbox.granted.size === 0) inbox.end(error);
    this.#session.emit('subscriptionlost', { subscription: inbox, filter: name, error });
  }

  async #endSubscription(inbox: Inbox, options: CallOptions): Promise<void> {
    const routes = this.#routes.get(inbox) ?? [];
    // Messages that arrive before UNSUBACK are refused silently.
    inbox.release();
    try {
      await this.#unsubscribeUnused(
        routes.filter(route => inbox.granted.has(route.name)),
        options,
      );
    } finally {
      this.#release(inbox);
    }
  }

  /** Unsubscribes from those filters that no other subscription needs. */
  async #unsubscribeUnused(routes: readonly Route[], options: CallOptions): Promise<void> {
    const isNeeded = (route: Route): boolean =>
      this.#tree
        .match(route.path)
        .some(
          other => other.inbox !== route.inbox && other.request.filter === route.request.filter,
        );
    const filters = routes.filter(route => !isNeeded(route)).map(route => route.request.filter);
    if (filters.length > 0) await this.unsubscribe(filters, options);
  }

  /** Stops routing messages to a filter. */
  #drop(route: Route): void {
    this.#tree.delete(route.path, route);
    this.#feeds.delete(route);
    this.#cache.clear();
  }

  /** Ends a subscription locally and refuses its unread messages. */
  #release(inbox: Inbox): void {
    for (const route of this.#routes.get(inbox) ?? []) this.#drop(route);
    this.#routes.delete(inbox);
    inbox.release();
  }

  /**
   * Picks the matching subscriptions that this copy was sent for. A server may send one copy for
   * each, and sends retained messages only for the newest.
   */
  #addressees(topic: string, ids: readonly number[]): ReadonlySet<Inbox> {
    const routes = this.#tree.match(topic);
    const named = routes.filter(route => ids.includes(route.id));
    // An unknown identifier stems from an earlier process or an ended call: deliver to all matches.
    const isCertain = ids.every(id => named.some(route => route.id === id));
    // Calls with the same filter are one subscription to the server, with the latest identifier.
    const filters = new Set(named.map(route => route.request.filter));
    const addressed = routes.filter(route => !isCertain || filters.has(route.request.filter));
    return new Set(addressed.map(route => route.inbox));
  }

  /** The inboxes that match a topic. */
  #inboxesFor(topic: string): ReadonlySet<Inbox> {
    let inboxes = this.#cache.get(topic);
    if (!inboxes) {
      inboxes = new Set(this.#tree.match(topic).map(route => route.inbox));
      if (this.#cache.size >= cachedTopicsMax) this.#cache.clear();
      if (topic.length < cachedTopicLengthMax) this.#cache.set(topic, inboxes);
    }
    return inboxes;
  }
}

/** @throws RangeError for an empty list */
function namesOf(filter: string | readonly string[]): string[] {
  const names = [...new Set(typeof filter === 'string' ? [filter] : filter)];
  if (names.length === 0) throw new RangeError('no filter was given');
  return names;
}
