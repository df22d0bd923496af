/**
 * Creates and ends a client's subscriptions, and renews them after a lost session. Each received
 * message goes to its subscriptions, or waits unanswered until one takes it.
 */
import {
  implementationSpecificError,
  type PublishPacket,
  type QoS,
  type SubscriptionRequest,
  unspecifiedError,
} from '@godwit/protocol/client';
import * as packetType from '@godwit/protocol/packet-types';
import type { Timer } from '@godwit/runtime';
import type { CallOptions, SubscribeInit } from '../call-options.ts';
import type { Answered, Request, Requests } from '../engine/requests.ts';
import type { Session } from '../engine/session.ts';
import { type MqttError, SubscribeError } from '../errors.ts';
import { resubscribeMs } from '../limits.ts';
import { Message, receiptOf } from '../message/message.ts';
import type { Receipt } from '../message/receipt.ts';
import type { Subscription } from '../message/subscription.ts';
import { warnOnce } from '../unknown-names.ts';
import { drain } from './drain.ts';
import { isFeedFilter } from './feed-routes.ts';
import { Inbox } from './inbox.ts';
import { RouteTree } from './route-tree.ts';
import { type Route, Routes } from './routes.ts';
import { pathOf, stableId, subscribePacket } from './subscribe-packet.ts';
import { Unclaimed } from './unclaimed.ts';

export class Subscriptions {
  readonly #session: Session;
  readonly #requests: Requests;
  /** The filters of each subscription that can still be read. */
  readonly #inboxes: Map<Inbox, readonly Route[]> = new Map();
  readonly #routes: Routes = new Routes();
  readonly #unclaimed: Unclaimed;
  /** Calls of `subscribe` that are pending, or whose caller has not had its turn yet. */
  #subscribing = 0;
  /** Whether the program may still repeat a subscription of an earlier process. */
  #mayResubscribe = true;
  #resubscribeTimer: Timer | undefined;
  /** The topics of messages that wait for such a subscription. Later ones wait too, in order. */
  readonly #heldTopics: Set<string> = new Set();
  #lastId: number;

  constructor(session: Session, requests: Requests) {
    this.#session = session;
    this.#requests = requests;
    this.#unclaimed = new Unclaimed(session, () =>
      [...this.#inboxes.keys()].some(inbox => [...inbox.granted.values()].some(qos => qos > 0)),
    );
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
    const filters = names.map(name => (share === undefined ? name : `$share/${share}/${name}`));
    // Two readers of one stream may be at different places, so each call has its own identifier.
    const isStable = this.#session.isPersistent && !filters.some(isFeedFilter);
    const id = options.subscriptionIdentifier ?? (isStable ? stableId(filters) : ++this.#lastId);
    const packet = subscribePacket(this.#session.version, filters, options, id);
    const inbox: Inbox = new Inbox(this.#session, options, {
      unsubscribe: until => this.#endSubscription(routes, until),
      isKeptByServer: () => filters.some(isShared) || this.#session.isPersistent,
      onUnread: message => this.#onUnread(routes, message),
      onReleased: () => void this.#inboxes.delete(inbox),
    });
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
    this.#inboxes.set(inbox, routes);
    for (const route of routes) this.#routes.add(route);
    this.#subscribing += 1;
    this.offerUnclaimed(routes);
    try {
      const subscriptions = routes.map(route => this.#joined(route));
      const answered = await this.#requests.ask({ ...packet, subscriptions }, options, () => {
        // If unsubscribing fails too, the messages count as unclaimed.
        this.#unsubscribeUnused(routes, {}).catch(() => {});
      });
      this.#onAnswered(routes, answered);
      if (inbox.granted.size === 0)
        throw new SubscribeError(inbox.refused, answered.properties?.reasonString);
    } catch (error) {
      for (const route of routes) this.#routes.delete(route);
      inbox.release();
      throw error;
    } finally {
      // The caller may subscribe again at once, to messages that have already arrived.
      this.#session.clock.defer(() => {
        this.#subscribing -= 1;
        if (this.#subscribing === 0) this.offerUnclaimed();
      });
    }
    return inbox;
  }

  /** Removes filters from the session, and drops their backlog unless other workers can have it. */
  async unsubscribe(
    filter: string | readonly string[],
    options: CallOptions,
  ): Promise<ReadonlyMap<string, number>> {
    const names = namesOf(filter);
    names.forEach(pathOf);
    const { reasonCodes } = await this.#askToUnsubscribe(names, options);
    const removed = names.filter((name, at) => !(reasonCodes[at] >= 0x80) && !isShared(name));
    for (const name of removed) this.#routes.remove(name);
    this.#unclaimed.drop(
      one => 'filters' in one && one.filters.every(old => removed.includes(old)),
    );
    this.offerUnclaimed();
    return new Map(names.map((name, at) => [name, reasonCodes[at] ?? 0]));
  }

  /** Gives a message to its subscriptions, each of which must answer the receipt, or keeps it. */
  deliver(packet: PublishPacket, receipt?: Receipt): void {
    if (this.#tryToDeliver(packet, receipt)) return;
    this.#unclaimed.add({ packet, message: new Message(packet, receipt?.share()) });
  }

  /**
   * Delivers the unclaimed messages that have a taker now.
   * @param added the routes of a new subscription. It also gets the messages that an ended
   *   subscription to one of its filters left unread.
   */
  offerUnclaimed(added: readonly Route[] = []): void {
    const heirs = new RouteTree<Route>();
    for (const route of added) heirs.add(route.path, route);
    this.#heldTopics.clear();
    this.#unclaimed.offer(waiting => {
      const { message } = waiting;
      const receipt = receiptOf(message) ?? undefined;
      if ('packet' in waiting) {
        const isDelivered = this.#tryToDeliver(waiting.packet, receipt);
        // The receipt now waits only for the new holders.
        if (isDelivered) message.ack();
        return isDelivered;
      }
      const heir = heirs
        .match(message.topic)
        .find(route => waiting.filters.includes(route.request.filter));
      if (!heir) return false;
      receipt?.heldBy(heir.inbox);
      heir.inbox.push(message);
      return true;
    });
  }

  /**
   * Trims unread messages after a lost session, because the server may now send a full window more.
   */
  lost(): void {
    const receiveMaximum = this.#session.connect.properties?.receiveMaximum ?? 65_535;
    for (const inbox of this.#inboxes.keys()) inbox.trim(receiveMaximum);
    this.#unclaimed.trim(receiveMaximum);
  }

  /** Subscribes again to all granted filters, which the server may have forgotten. */
  renew(): void {
    const requests = [...this.#inboxes].flatMap(([inbox, routes]) => {
      const due = routes.filter(route => inbox.granted.has(route.name) && !route.isRenewing);
      return inbox.isLeaving || due.length === 0 ? [] : [this.#renewal(due)];
    });
    this.#requests.askFirst(requests);
  }

  /** Starts no further handler. @returns a promise for the running ones, if there are any */
  drain(hasDeadline: boolean): Promise<void> | undefined {
    return drain(this.#session, [...this.#inboxes.keys()], hasDeadline);
  }

  /** Ends all subscriptions because the client has ended. Readers get `error`, if there is one. */
  close(error: MqttError | undefined): void {
    this.#resubscribeTimer?.cancel();
    this.#unclaimed.close();
    for (const inbox of this.#inboxes.keys()) {
      if (error) inbox.end(error);
      else inbox.release();
    }
    this.#inboxes.clear();
  }

  /** @returns false if the message has to wait for a subscription */
  #tryToDeliver(packet: PublishPacket, receipt: Receipt | undefined): boolean {
    const session = this.#session;
    const inboxes = this.#routes.find(packet, this.#mayResubscribe);
    if (!inboxes || (this.#heldTopics.size > 0 && this.#heldTopics.has(packet.topic))) {
      this.#heldTopics.add(packet.topic);
      this.#resubscribeTimer ??= session.clock.after(resubscribeMs, () => {
        this.#mayResubscribe = false;
        this.offerUnclaimed();
      });
      return false;
    }
    for (const inbox of inboxes) receipt?.heldBy(inbox);
    for (const inbox of inboxes) inbox.push(new Message(packet, receipt?.share()));
    if (inboxes.size > 0) return true;
    // MQTT 3.1 has no Session Present flag.
    const isResumed = session.version === 3 ? session.isPersistent : session.server?.sessionPresent;
    if (isResumed && this.#subscribing > 0) return false;
    if (session.hasListener('unhandled')) {
      const unhandled = new Message(packet, receipt?.share());
      session.emit('unhandled', unhandled);
      unhandled.ack();
    } else if (!receipt) session.stats.droppedQoS0 += 1;
    else if (this.#routes.isRemoved(packet.topic)) session.stats.droppedUnread += 1;
    else if (session.isPersistent || isResumed) return false;
    else {
      // [MQTT-4.5.0-2] The server would not keep the message, and it is no backlog.
      session.stats.droppedUnread += 1;
      warnOnce("dropped a message that no subscription asked for; listen to 'unhandled' to get it");
    }
    return true;
  }

  /** Decides about a message that an ended subscription has not consumed. */
  #onUnread(routes: readonly Route[], message: Message): void {
    const [{ inbox, request }] = routes;
    const receipt = receiptOf(message)!;
    receipt.copies -= 1;
    if (this.#session.ended) message.abandon();
    // Another subscription has the message too, and its answer counts.
    else if (receipt.copies > 0) message.ack();
    else if (isFeed(routes) || (message.retain && !request.retainAsPublished)) {
      // The server keeps streams and retained messages. A returned job loses no attempt.
      if (request.filter.startsWith('$queue/'))
        receipt.properties = { userProperties: [['job', 'returned']] };
      message.nack(implementationSpecificError);
    } else if (inbox.isKeptByServer) {
      this.#unclaimed.add({ message, filters: routes.map(route => route.request.filter) });
    } else {
      // No other worker and no later start could get the message, and it would block the window.
      message.nack(implementationSpecificError);
      inbox.dropped += 1;
      this.#session.stats.droppedUnread += 1;
    }
  }

  /** The request that serves all current subscriptions to a route's filter. */
  #joined(route: Route, request: SubscriptionRequest = route.request): SubscriptionRequest {
    const all = this.#routes.withFilterOf(route).map(other => other.request);
    if (all.length === 0) return request;
    return {
      ...request,
      qos: Math.max(...all.map(other => other.qos)) as QoS,
      noLocal: all.every(other => other.noLocal),
      retainAsPublished: all.some(other => other.retainAsPublished),
    };
  }

  /** Builds the request that renews filters of one subscription. */
  #renewal(routes: readonly Route[]): Request {
    for (const route of routes) route.isRenewing = true;
    return {
      packet: {
        ...this.#routes.feeds.renewalPacket(routes[0].packet, routes),
        packetId: 0,
        subscriptions: routes.map(route => this.#joined(route, this.#routes.feeds.renewal(route))),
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
    const userProperties = properties?.userProperties ?? [];
    routes[0].inbox.grantedProperties = userProperties;
    this.#routes.feeds.onGranted(
      routes.filter((_, at) => reasonCodes[at] < 0x80),
      userProperties,
    );
    for (const [at, route] of routes.entries()) {
      const code = reasonCodes[at];
      route.isRenewing = false;
      // The server may have granted more, for another subscription to the same filter.
      const isJoined = this.#routes.withFilterOf(route).length > 1;
      const qos = (isJoined ? Math.min(code, route.request.qos) : code) as QoS;
      if (code < 0x80) route.inbox.granted.set(route.name, qos);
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
    if (inbox.isLeaving || !this.#inboxes.has(inbox)) return;
    this.#routes.delete(route);
    if (!wasGranted) return;
    if (inbox.granted.size === 0) inbox.end(error);
    this.#session.emit('subscriptionlost', { subscription: inbox, filter: name, error });
  }

  async #endSubscription(routes: readonly Route[], options: CallOptions): Promise<void> {
    const [{ inbox }] = routes;
    const granted = this.#inboxes.has(inbox)
      ? routes.filter(route => inbox.granted.has(route.name))
      : [];
    for (const route of granted) this.#routes.end(route);
    inbox.leave();
    if (isFeed(routes)) inbox.release();
    try {
      await this.#unsubscribeUnused(granted, options);
    } finally {
      for (const route of routes) this.#routes.delete(route);
    }
  }

  /** Unsubscribes from the filters that no other subscription needs, and lowers the others' QoS. */
  async #unsubscribeUnused(ended: readonly Route[], options: CallOptions): Promise<void> {
    const unused: string[] = [];
    const calls: Promise<unknown>[] = [];
    for (const route of ended) {
      const other = this.#routes.withFilterOf(route).at(-1);
      if (!other) {
        unused.push(route.request.filter);
        continue;
      }
      const request = this.#joined(other);
      // MQTT 3.x would send the retained messages again, and a stream would start anew.
      const mayRepeat = this.#session.version === 5 && !isFeedFilter(request.filter);
      if (mayRepeat && request.qos < route.request.qos) {
        const subscriptions = [{ ...request, retainHandling: 2 } as const];
        calls.push(this.#requests.ask({ ...other.packet, packetId: 0, subscriptions }, options));
      }
    }
    if (unused.length > 0) calls.push(this.#askToUnsubscribe(unused, options));
    await Promise.all(calls);
  }

  #askToUnsubscribe(filters: string[], options: CallOptions): Promise<Answered> {
    return this.#requests.ask({ type: packetType.unsubscribe, packetId: 0, filters }, options);
  }
}

function isShared(filter: string): boolean {
  return filter.startsWith('$share/');
}

/** Whether a subscription reads only streams and work queues. */
function isFeed(routes: readonly Route[]): boolean {
  return routes.every(route => isFeedFilter(route.request.filter));
}

/** @throws RangeError for an empty list */
function namesOf(filter: string | readonly string[]): string[] {
  const names = [...new Set(typeof filter === 'string' ? [filter] : filter)];
  if (names.length === 0) throw new RangeError('no filter was given');
  return names;
}
