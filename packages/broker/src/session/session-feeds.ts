/**
 * The subscriptions of one session to streams and work queues. The router brings them nothing: each
 * has a feed, which fetches messages and hands the session only those that fit its window.
 */
import type { AcknowledgementPacket, QoS } from '@godwit/protocol';
import type { Message } from '../message/message.ts';
import { publishHeader } from '../message/publish-header.ts';
import type { Subscription } from '../routing/subscription.ts';
import { Delivery } from './delivery.ts';
import { OfferOutcome } from './outcome.ts';
import type { QueueOwner } from './session-queue.ts';
import type { SessionStore } from './session-store.ts';

/** Upper bound on the subscriptions of one session to streams and queues. */
export const feedsPerSessionMax = 16;

/** Reported in place of a PUBACK's reason code for a job that the session's queue has dropped. */
export const neverAnswered = -1;

/** Gets the reason code and the properties of a job's PUBACK. */
type OnAnswer = (reasonCode: number, properties?: AcknowledgementPacket['properties']) => void;

export interface Feed {
  /** The messages are jobs, and their queue bounds how many a worker holds. */
  readonly bringsJobs?: true;
  /** The filters that the client must be allowed to subscribe to. */
  readonly permissionFilters: readonly string[];
  /** Goes into the subscription's record, from which {@link FeedSource.restore} continues. */
  readonly state: string;
  /** Like {@link state}, but it may count on queued messages that are not durable yet. */
  readonly newestState: string;
  /** Sends as many messages as the session takes now. The session has an outlet. */
  advance(): void;
  /** The client has sent PINGREQ. */
  pinged?(): void;
  /** The session's connection has ended. @param reasonCode that of its DISCONNECT, if known */
  detach(reasonCode?: number): void;
  /** The subscription has ended. The feed calls {@link SessionFeeds.forget} when it is finished. */
  close(): void;
}

export interface FeedSource<Session> {
  /** Gives a stored subscription its feed again. */
  restore(session: Session, subscription: Subscription, state: string): void;
}

/** A session as its feeds see it. */
interface FeedsOwner extends QueueOwner {
  readonly durable: SessionStore | null;
}

export class SessionFeeds {
  readonly #session: FeedsOwner;
  readonly #bySubscription = new Map<Subscription, Feed>();
  /** All feeds, including those of ended subscriptions that still expect answers. */
  readonly #all = new Set<Feed>();
  /** Callbacks of unanswered jobs: by delivery number in a stored session, else by packet identifier. */
  readonly #answers = new Map<number, OnAnswer>();

  constructor(session: FeedsOwner) {
    this.#session = session;
  }

  get size(): number {
    return this.#bySubscription.size;
  }

  get takesJobs(): boolean {
    return [...this.#all].some(feed => feed.bringsJobs);
  }

  get unansweredJobs(): number {
    return this.#answers.size;
  }

  /** Whether a message of `qos` would be sent at once, or as soon as it is durable. */
  takes(qos: number): boolean {
    const session = this.#session;
    const { outlet, queue } = session;
    if (outlet === null || outlet.isFull || session.context.large.holds(session)) return false;
    if (qos === 0) return queue.length === 0;
    if (session.durable === null) return session.takesMore;
    return queue.length < session.outbound.room && queue.hasRoomFor(0);
  }

  of(subscription: Subscription): Feed | undefined {
    return this.#bySubscription.get(subscription);
  }

  add(subscription: Subscription, feed: Feed): void {
    this.#bySubscription.set(subscription, feed);
    this.#all.add(feed);
  }

  remove(subscription: Subscription): void {
    const feed = this.#bySubscription.get(subscription);
    this.#bySubscription.delete(subscription);
    feed?.close();
  }

  forget(feed: Feed): void {
    this.#all.delete(feed);
  }

  /** Whether a sent message of `qos` is never needed again, so that {@link sendOnce} can send it. */
  forgets(qos: number): boolean {
    return qos === 0 || (this.#session.durable === null && this.#session.expirySeconds === 0);
  }

  /**
   * Sends a message without keeping it or `properties`. {@link takes} must hold.
   * @param properties encoded properties that follow the message's own
   */
  sendOnce(message: Message, qos: QoS, retain: boolean, properties: Uint8Array): OfferOutcome {
    const session = this.#session;
    if (!session.mayReceive(message)) return OfferOutcome.unauthorized;
    const packetId = qos === 0 ? 0 : session.outbound.send(1);
    const header = publishHeader(qos, retain, false);
    if (session.outlet!.publish(message, header, packetId, properties))
      return OfferOutcome.accepted;
    if (packetId !== 0) session.outbound.release(packetId);
    return OfferOutcome.tooLarge;
  }

  /** Sends a job with QoS 1, for which {@link takes} must hold. `onAnswer` gets PUBACK's code. */
  sendJob(message: Message, identifiers: Uint8Array | null, onAnswer: OnAnswer): OfferOutcome {
    const { durable, queue, outbound, outlet } = this.#session;
    if (durable !== null) {
      const number = queue.added;
      const outcome = queue.take(message, 1, false, identifiers, null);
      if (outcome === OfferOutcome.accepted) this.#answers.set(number, onAnswer);
      return outcome;
    }
    const packetId = outbound.send(1, new Delivery(message, 1, false, identifiers));
    if (!outlet!.publish(message, publishHeader(1, false, false), packetId, identifiers)) {
      outbound.release(packetId);
      return OfferOutcome.tooLarge;
    }
    this.#answers.set(packetId, onAnswer);
    return OfferOutcome.accepted;
  }

  /** @param key the delivery's number in a stored session, else its packet identifier */
  acknowledged(key: number, ...answer: Parameters<OnAnswer>): void {
    const onAnswer = this.#answers.get(key);
    this.#answers.delete(key);
    onAnswer?.(...answer);
  }

  advance(): void {
    if (this.#answers.size > 0 && this.#session.load === 0) {
      for (const key of [...this.#answers.keys()]) this.acknowledged(key, neverAnswered);
    }
    for (const feed of this.#all) if (this.#session.outlet !== null) feed.advance();
  }

  pinged(): void {
    for (const feed of this.#all) feed.pinged?.();
  }

  detach(reasonCode?: number): void {
    for (const feed of this.#all) feed.detach(reasonCode);
  }

  /** Ends all feeds of a session that has ended. */
  clear(): void {
    for (const subscription of this.#bySubscription.keys()) this.remove(subscription);
    this.detach();
  }
}
