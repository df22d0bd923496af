/**
 * A client's subscriptions: makes and ends them, renews them when the server has lost the session,
 * and gives each message to those that want it.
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
import type { CallOptions, SubscribeInit } from './call-options.ts';
import type { LostSubscription } from './client.ts';
import type { Receipt } from './engine/receipt.ts';
import type { Answered, Request, Requests } from './engine/requests.ts';
import type { Session } from './engine/session.ts';
import { type MqttError, SubscribeError } from './errors.ts';
import { Inbox } from './inbox.ts';
import { Message } from './message.ts';
import { RouteTree } from './route-tree.ts';
import { pathOf, subscribePacket } from './subscribe-packet.ts';
import type { Subscription } from './subscription.ts';

export interface SubscriptionsInit {
  /** Settled as long as there is no connection. */
  offline(): Promise<void>;
  onLost(lost: LostSubscription): void;
  onUnhandled(message: Message): void;
}

/** One filter of a subscription. */
interface Route {
  /** The filter as it was given. */
  readonly name: string;
  /** The filter without `$share/…/`. */
  readonly path: string;
  /** As the server has it. */
  readonly request: SubscriptionRequest;
  /** What all filters of the call were asked for with. */
  readonly packet: SubscribePacket;
  /** Subscription Identifier, the same for all filters of a call. */
  readonly id: number;
  readonly inbox: Inbox;
  /** The server may not know of it: a renewal is under way. */
  isOwed: boolean;
}

/** Topics whose inboxes are remembered. */
const topicsMax = 10_000;
/** But for long ones. */
const topicLengthMax = 256;

export class Subscriptions {
  /** Messages of QoS 0 that an inbox had no room for. */
  dropped = 0;
  /** Messages of lost sessions that were not read in time. */
  droppedUnread = 0;
  readonly #session: Session;
  readonly #requests: Requests;
  readonly #init: SubscriptionsInit;
  /** Of each subscription its filters, until the server knows that it has ended. */
  readonly #routes: Map<Inbox, readonly Route[]> = new Map();
  readonly #tree: RouteTree<Route> = new RouteTree();
  /** Who wants the messages of a topic, until a filter comes or goes. */
  readonly #wanting: Map<string, ReadonlySet<Inbox>> = new Map();
  #lastId: number;

  constructor(session: Session, requests: Requests, init: SubscriptionsInit) {
    this.#session = session;
    this.#requests = requests;
    this.#init = init;
    // below 2^27, and likely another one than the last process had
    this.#lastId = session.random.uint32() >>> 5;
  }

  async subscribe(
    filter: string | readonly string[],
    options: SubscribeInit & CallOptions,
  ): Promise<Subscription> {
    const names = namesOf(filter);
    const { share } = options;
    // [MQTT-4.8.2-2] the rest of the name would be taken for the filter's first level
    if (share?.includes('/')) throw new RangeError(`not a share name: ${JSON.stringify(share)}`);
    const id = options.subscriptionIdentifier ?? ++this.#lastId;
    const packet = subscribePacket(
      this.#session.version,
      names.map(name => (share === undefined ? name : `$share/${share}/${name}`)),
      options,
      id,
    );
    const inbox: Inbox = new Inbox(
      options,
      until => this.#leave(inbox, until),
      this.#init.offline,
      isFull => this.#session.setBacklog(inbox, isFull),
    );
    const routes = packet.subscriptions.map((request, at): Route => {
      const path = pathOf(request.filter);
      return { name: names[at], path, request, packet, id, inbox, isOwed: false };
    });
    // messages may come before SUBACK, and those of a resumed session before SUBSCRIBE
    this.#routes.set(inbox, routes);
    this.#wanting.clear();
    for (const route of routes) this.#tree.add(route.path, route);
    try {
      const answered = await this.#requests.ask(packet, options, () => {
        // when this fails too, its messages raise 'unhandled'
        this.#tell(routes, {}).catch(() => {});
      });
      this.#onAnswered(routes, answered);
      const { granted, refused } = inbox;
      if (granted.size === 0) throw new SubscribeError(refused, answered.properties?.reasonString);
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
    const { reasonCodes } = await this.#requests.ask(unsubscribePacket(names), options);
    return new Map(names.map((name, at) => [name, reasonCodes[at] ?? 0]));
  }

  /** Gives a message to every subscription that wants it; each has to answer its receipt. */
  deliver(packet: PublishPacket, receipt: Receipt | null): void {
    const message = (): Message => new Message(packet, receipt?.share() ?? null);
    const ids = packet.properties?.subscriptionIdentifiers;
    let inboxes = this.#wantingTopic(packet.topic);
    if (ids && inboxes.size > 1) inboxes = this.#meant(packet.topic, ids);
    for (const inbox of inboxes) if (!inbox.push(message())) this.dropped += 1;
    if (inboxes.size > 0) return;
    const unhandled = message();
    this.#init.onUnhandled(unhandled);
    unhandled.ack();
  }

  /** The server has lost the session: what it sends now comes on top of what nobody has read. */
  lost(): void {
    const { receiveMaximum } = this.#session;
    for (const inbox of this.#routes.keys()) this.droppedUnread += inbox.trim(receiveMaximum);
  }

  /** Subscribes again to all that was granted: the server may not know of it. */
  renew(): void {
    const requests = [...this.#routes].flatMap(([{ granted, isReleased }, routes]) => {
      const due = routes.filter(({ name, isOwed }) => granted.has(name) && !isOwed);
      return isReleased || due.length === 0 ? [] : [this.#renewal(due)];
    });
    this.#requests.askFirst(requests);
  }

  /** No connection follows: after an error, which every reader gets, or as the user wished. */
  over(error: MqttError | undefined): void {
    for (const inbox of this.#routes.keys()) {
      if (error) inbox.end(error);
      else inbox.release();
    }
    this.#routes.clear();
  }

  /** @param routes of one subscription */
  #renewal(routes: readonly Route[]): Request {
    for (const route of routes) route.isOwed = true;
    return {
      packet: { ...routes[0].packet, subscriptions: routes.map(({ request }) => request) },
      resolve: answered => this.#onAnswered(routes, answered),
      reject: error => {
        // one that cannot be had must not cost the others
        if (routes.length === 1) this.#lose(routes[0], error as MqttError);
        else this.#requests.askFirst(routes.map(route => this.#renewal([route])));
      },
    };
  }

  #onAnswered(routes: readonly Route[], { reasonCodes, properties }: Answered): void {
    for (const [at, route] of routes.entries()) {
      const { name, inbox } = route;
      const code = reasonCodes[at];
      route.isOwed = false;
      if (code < 0x80) inbox.granted.set(name, code as QoS);
      else this.#lose(route, new SubscribeError(new Map([[name, code]]), properties?.reasonString));
    }
  }

  /** The server refuses a filter: at once, or when it had lost the session. */
  #lose(route: Route, error: MqttError): void {
    const { name, inbox } = route;
    const { granted, refused } = inbox;
    const wasGranted = granted.delete(name);
    refused.set(name, error.reasonCode ?? unspecifiedError);
    // it has ended meanwhile
    if (inbox.isReleased || !this.#routes.has(inbox)) return;
    this.#drop(route);
    if (!wasGranted) return;
    if (granted.size === 0) inbox.end(error);
    this.#init.onLost({ subscription: inbox, filter: name, error });
  }

  async #leave(inbox: Inbox, options: CallOptions): Promise<void> {
    const routes = this.#routes.get(inbox) ?? [];
    // what is still under way is refused silently, until the server knows
    inbox.release();
    try {
      await this.#tell(
        routes.filter(({ name }) => inbox.granted.has(name)),
        options,
      );
    } finally {
      this.#release(inbox);
    }
  }

  /** Unsubscribes from those filters that no other subscription needs. */
  async #tell(routes: readonly Route[], options: CallOptions): Promise<void> {
    const filters = routes.flatMap(({ path, inbox, request: { filter } }) => {
      const isNeeded = this.#tree
        .match(path)
        .some(other => other.inbox !== inbox && other.request.filter === filter);
      return isNeeded ? [] : [filter];
    });
    if (filters.length > 0) await this.#requests.ask(unsubscribePacket(filters), options);
  }

  /** From now on its messages are for others, or for nobody. */
  #drop(route: Route): void {
    this.#tree.delete(route.path, route);
    this.#wanting.clear();
  }

  /** Ends what `inbox` holds, here; messages that nobody read are given back. */
  #release(inbox: Inbox): void {
    for (const route of this.#routes.get(inbox) ?? []) this.#drop(route);
    this.#routes.delete(inbox);
    inbox.release();
  }

  /**
   * Of several subscriptions that match, those that the server sent this copy for: it may send one
   * for each, and sends retained messages for the newest only.
   */
  #meant(topic: string, ids: readonly number[]): ReadonlySet<Inbox> {
    const routes = this.#tree.match(topic);
    const named = routes.filter(({ id }) => ids.includes(id));
    // one that is not known here is of an earlier process, or of a call that has ended: all are meant
    const isCertain = ids.every(id => named.some(route => route.id === id));
    // a filter that several calls have is one subscription to the server, by the last one's name
    const filters = new Set(named.map(({ request }) => request.filter));
    const meant = routes.filter(({ request }) => !isCertain || filters.has(request.filter));
    return new Set(meant.map(({ inbox }) => inbox));
  }

  /** The inboxes that want a message of this topic, each once. */
  #wantingTopic(topic: string): ReadonlySet<Inbox> {
    let inboxes = this.#wanting.get(topic);
    if (inboxes === undefined) {
      inboxes = new Set(this.#tree.match(topic).map(({ inbox }) => inbox));
      if (this.#wanting.size >= topicsMax) this.#wanting.clear();
      if (topic.length < topicLengthMax) this.#wanting.set(topic, inboxes);
    }
    return inboxes;
  }
}

/** @throws RangeError when there is none */
function namesOf(filter: string | readonly string[]): string[] {
  const names = [...new Set(typeof filter === 'string' ? [filter] : filter)];
  if (names.length === 0) throw new RangeError('no filter was given');
  return names;
}

function unsubscribePacket(filters: string[]): UnsubscribePacket {
  return { type: packetType.unsubscribe, packetId: 0, filters };
}
