/**
 * The state of one client identifier: subscriptions, messages in flight, queue and will. A session
 * outlives its connection until it expires, and decides when each message is sent.
 *
 *     offline ⇄ connected (`attach`, `SessionTable.disconnected`) → ended (`clear`)
 *
 * - On a new connection, all messages in flight are resent before any queued one is sent.
 * - A stored session sends nothing until the acknowledgements of its last connection are durable.
 * - Readers, other homes and balanced groups are sessions too, which never have an outlet.
 *
 * See docs/internals/stored-messages.md and docs/adr/0003-synchronous-hot-path.md.
 */

import type { QoS } from '@godwit/protocol';
import { InboundWindow, OutboundWindow } from '@godwit/protocol/internal';
import type { QueueAlarm } from '../hooks/queue-alarm.ts';
import { subscriptionBytes } from '../load/memory-budget.ts';
import type { Message } from '../message/message.ts';
import { publishHeader } from '../message/publish-header.ts';
import { type PublishRun, runPacketsMax } from '../message/publish-run.ts';
import type { RefusalCause } from '../refusals/causes.ts';
import type { RetainedWalk } from '../routing/other-homes.ts';
import type { DeliveryTerms, SharedReceiver } from '../routing/receiver.ts';
import { Subscription, type SubscriptionOptions } from '../routing/subscription.ts';
import type { OwnLimits } from '../settings/client-limits.ts';
import type { Tenant } from '../tenants/tenant.ts';
import { Deadline } from '../time/timer-wheel.ts';
import type { Delivery, StoredDelivery } from './delivery.ts';
import type { Departure } from './departure.ts';
import { MemoryQueue } from './memory-queue.ts';
import { countDrop, dropCauses, OfferOutcome } from './outcome.ts';
import type { Outlet } from './outlet.ts';
import { openWindow, type WindowPace } from './paced-window.ts';
import { Qos0Order } from './qos0-order.ts';
import { QueueExpiry } from './queue-expiry.ts';
import { RetainedFeed } from './retained-feed.ts';
import { waitOf } from './rights/right-wait.ts';
import { Withdrawn } from './rights/withdrawn.ts';
import { reportFullQueue } from './room/full-queue.ts';
import { Gap } from './room/gap.ts';
import type { SessionContext } from './session-context.ts';
import type { SessionFeeds } from './session-feeds.ts';
import { groupOwner } from './session-owner.ts';
import type { QueueOwner, SessionQueue } from './session-queue.ts';
import type { SessionStore } from './session-store.ts';
import { SubscriptionSet } from './subscription-set.ts';
import type { PendingWill } from './will.ts';
import type { WorkerWindow } from './worker-window.ts';

/** The Session Expiry Interval of a session that never expires. */
export const neverExpires = 0xffffffff;

/** The packet identifiers of the run that is being sent. All sessions share this array. */
const runIds = new Uint16Array(runPacketsMax);

/** A member with a full window is behind once this many more messages wait for it. */
const behindMessages = 100;

const none: ReadonlySet<string> = new Set();

export class Session extends Deadline implements SharedReceiver, QueueOwner {
  readonly clientId: string;
  readonly context: SessionContext<Session>;
  /** Null while the client is offline. */
  outlet: Outlet | null;
  /** The user who owns the session; null for an anonymous session. */
  owner: string | null;
  /** How the last connection ended; null if none has since the broker started. */
  departure: Departure | null;
  /** Seconds that the session outlives its connection; {@link neverExpires}: for ever. */
  expirySeconds: number;
  readonly subscriptions: SubscriptionSet<Session>;
  /** The number of subscriptions with wildcards. */
  wildcards: number;
  /** The client's QoS 1 and 2 messages. */
  queue: SessionQueue;
  /** Null if the session exists only in memory. */
  durable: SessionStore | null;
  /** Upper bound on messages in flight through the current outlet. */
  inflightMax: number;
  /** Null unless {@link inflightMax} follows the client's acknowledgements. */
  pace: WindowPace | null;
  will: PendingWill | null;
  /** Null unless a rule sets limits for this client. */
  ownLimits: OwnLimits | null;
  /** Set if the last connection had a mount point. Other sessions spend no memory on it. */
  declare tenant: Tenant | undefined;
  /** The logins that own the session, whatever its tenant is now; see `Login.realm`. */
  declare realm: string | undefined;
  /** Set if a namesake had the plain identifier as its key when this session began. */
  declare namesakeKey: string | undefined;
  /** Set until the client is told of the messages that it has missed. Others spend no memory on it. */
  declare gap: Gap | undefined;
  /** The receive filter from `authorizeReceive`; null allows every topic. */
  receives: ((topic: string) => boolean) | null;
  /** Null until the session subscribes to a stream or a work queue. */
  feeds: SessionFeeds | null;
  /** Null until the session has been a member of a group with the strategy `balanced`. */
  worker: WorkerWindow | null;
  /** Subscriptions that were revoked while messages were queued; null if there are none. */
  #withdrawn: Withdrawn | null;
  /** Both windows are created at their first QoS 1 or 2 message. */
  #outbound: OutboundWindow<Delivery | StoredDelivery> | null;
  #inbound: InboundWindow | null;
  /** The broker's Receive Maximum, as announced to the client. */
  #receiveMaximum: number;
  /** Null while no subscription is owed retained messages. */
  #retained: RetainedFeed | null;
  /** While this is above 0, sending waits for the session's state to become durable. */
  #holds: number;
  /** With `queueQos0`: the client has not yet received all that was queued while it was offline. */
  #isCatchingUp: boolean;
  /** Null until a message with an expiry has had to wait in the queue. */
  #expiry: QueueExpiry | null;
  /** Null until a will or a retained message has had to wait in the queue, or any message is resent. */
  #qos0Order: Qos0Order | null;
  /** The last alarm since the queue was empty. */
  queueAlarm: QueueAlarm['level'] | null;

  constructor(context: SessionContext<Session>, clientId: string, expirySeconds: number) {
    super();
    this.clientId = clientId;
    this.context = context;
    this.outlet = null;
    this.owner = null;
    this.departure = null;
    this.expirySeconds = expirySeconds;
    this.subscriptions = new SubscriptionSet();
    this.wildcards = 0;
    this.queue = new MemoryQueue(this);
    this.durable = null;
    this.inflightMax = 0;
    this.pace = null;
    this.will = null;
    this.ownLimits = null;
    this.receives = null;
    this.feeds = null;
    this.worker = null;
    this.#withdrawn = null;
    this.#outbound = null;
    this.#inbound = null;
    this.#receiveMaximum = 0;
    this.#retained = null;
    this.#holds = 0;
    this.#isCatchingUp = false;
    this.#expiry = null;
    this.#qos0Order = null;
    this.queueAlarm = null;
  }

  /** Names the session in the table and on disk. */
  get key(): string {
    return this.namesakeKey ?? this.clientId;
  }

  get mountPoint(): string | undefined {
    return this.tenant?.mountPoint;
  }

  get isDurable(): boolean {
    return this.durable !== null;
  }

  get isConnected(): boolean {
    return this.outlet !== null;
  }

  /** The window of QoS 1 and 2 messages to the client. */
  get outbound(): OutboundWindow<Delivery | StoredDelivery> {
    this.#outbound ??= new OutboundWindow<Delivery | StoredDelivery>(this.inflightMax);
    return this.#outbound;
  }

  /** The window of QoS 1 and 2 messages from the client. */
  get inbound(): InboundWindow {
    this.#inbound ??= new InboundWindow(this.#receiveMaximum);
    return this.#inbound;
  }

  /** Messages that were sent and are not acknowledged. */
  get inflightMessages(): number {
    return this.#outbound === null ? 0 : this.#outbound.size;
  }

  /** The queue is empty, and a message of any QoS could be sent now. */
  get takesMore(): boolean {
    const { outlet } = this;
    return outlet !== null && this.room > 0 && !outlet.isFull;
  }

  /** Free slots in the outbound window; 0 while messages are queued. */
  get room(): number {
    if (this.queue.length > 0) return 0;
    return this.#outbound === null ? this.inflightMax : this.#outbound.room;
  }

  /** The client is connected, and neither its outlet nor its queue is full. */
  get isReady(): boolean {
    const { outlet } = this;
    if (outlet === null || outlet.isFull) return false;
    const { length } = this.queue;
    return length === 0 || length < this.queue.messagesMax;
  }

  /** QoS 1 and 2 messages that are in flight or queued. */
  get load(): number {
    return this.inflightMessages + this.queue.length;
  }

  get isBehind(): boolean {
    return this.queue.length >= behindMessages && this.inflightMessages >= this.inflightMax;
  }

  get jobRoom(): number {
    return this.worker?.room ?? 0;
  }

  /** Sending waits for the session's state to become durable. */
  get isHeld(): boolean {
    return this.#holds > 0;
  }

  /** Attaches the session's store. Call it before the session gets any message. */
  makeDurable(durable: SessionStore): void {
    this.durable = durable;
    this.queue = durable.queue;
  }

  /** Adds a subscription with a new filter to the session, and to the router unless it is suspended. */
  subscribe(
    filter: string,
    options: SubscriptionOptions,
    isRefused = false,
  ): Subscription<Session> {
    const subscription = new Subscription<Session>(this, filter, options, null);
    this.subscriptions.add(subscription);
    if (isRefused) subscription.isRefused = true;
    if (isRefused && this.isConnected) this.context.router.suspend(subscription);
    else this.route(subscription);
    this.#count(subscription, 1);
    return subscription;
  }

  /** Adds a new or suspended subscription of this session to the router. */
  route(subscription: Subscription<Session>): void {
    this.#withdrawn?.subscribed(subscription.filter);
    this.context.router.add(subscription);
  }

  /** Ends a subscription. @returns false if it had already ended */
  unsubscribe(subscription: Subscription<Session>): boolean {
    if (this.subscriptions.get(subscription.filter) !== subscription) return false;
    this.subscriptions.delete(subscription);
    // A refused subscription may have collected messages that its client must never get.
    if (subscription.isRefused) this.withdraw(subscription.filter);
    this.context.router.remove(subscription);
    this.feeds?.remove(subscription);
    this.#retained?.remove(subscription);
    this.#count(subscription, -1);
    return true;
  }

  #count(subscription: Subscription, change: 1 | -1): void {
    const { metrics, memory } = this.context;
    memory.subscriptions += change * subscriptionBytes(subscription.filter, this.context);
    metrics.subscriptions += change;
    if (subscription.hasWildcard) this.wildcards += change;
  }

  /** Blocks the queued messages of a revoked subscription. */
  withdraw(filter: string): void {
    this.#withdrawn ??= new Withdrawn(this, this.context.random.uint32());
    this.#withdrawn.add(filter);
  }

  /** The filters of revoked subscriptions that may still have queued messages. */
  get withdrawn(): ReadonlySet<string> {
    return this.#withdrawn === null ? none : this.#withdrawn.filters;
  }

  /** Forgets revoked subscriptions if no message is queued, in flight, or waiting for the disk. */
  forgetWithdrawn(): void {
    if (this.#withdrawn === null || this.load > 0) return;
    if (this.durable !== null && this.context.durability!.mayRetry) return;
    const { filters } = this.#withdrawn;
    this.#withdrawn = null;
    if (this.durable !== null) this.context.durability!.forgetWithdrawn(this, filters);
  }

  /** The session's expiry interval has passed since its connection ended. */
  onDeadline(): void {
    if (this.context.homes?.serves(this.clientId) === false) {
      // The session is moving. It expires on whichever home has it afterwards.
      this.context.wheel.set(this, 0);
      return;
    }
    this.context.metrics.sessionsExpired += 1;
    this.context.sessions.end(this, false, 'expiry');
  }

  /** Whether the client is allowed to receive the message's topic. */
  mayReceive(message: Pick<Message, 'topic'>): boolean {
    if (this.#withdrawn !== null && !this.#withdrawn.allows(message.topic)) return false;
    return this.receives === null || this.receives(message.topic);
  }

  waitsForRight(message: Message, groupFilter: string | null, isResend: boolean): boolean {
    if (this.#withdrawn?.isRevoked(message.topic)) return false;
    const isSuspended = this.#withdrawn?.allows(message.topic) === false;
    return waitOf(this)?.holds(message, groupFilter, isResend, isSuspended) === true;
  }

  /** Sends or queues a message, or drops it at a limit. */
  offer(message: Message, terms: DeliveryTerms): void {
    const qos = message.qos < terms.qos ? message.qos : terms.qos;
    const retain = terms.retainAsPublished && message.retain;
    const outcome = this.takeFed(message, qos, retain, terms);
    if (outcome === OfferOutcome.accepted) return;
    this.dropped(message, outcome);
    if (outcome === OfferOutcome.queueFull && qos > 0) Gap.add(this, message.retain ? 'now' : null);
  }

  dropOldest(): boolean {
    const mayBeRetained = this.#qos0Order?.retained.isQueued === true;
    if (!this.queue.dropOldest()) return false;
    Gap.add(this, mayBeRetained ? 'earlier' : null);
    return true;
  }

  /** Counts and records a message that this client misses. */
  dropped(message: Message, outcome: OfferOutcome): void {
    countDrop(this.context.metrics, outcome);
    const cause = dropCauses[outcome];
    if (cause !== undefined) this.recordDrop(cause, message.topic);
  }

  /** Tells the operator that this client misses messages. */
  recordDrop(cause: RefusalCause, topic: string, count = 1): void {
    const client = this.outlet?.client ?? {
      // The stored queue of a group has the group's filter after a NUL.
      clientId: this.clientId.replace('\0', ''),
      username: this.owner === groupOwner ? undefined : (this.owner ?? undefined),
      mountPoint: this.mountPoint,
    };
    this.context.refusals.add('drop', cause, client, topic, count);
  }

  /** Takes a run if each packet would be sent at once and unchanged, and none has to be kept. */
  offerRun(run: PublishRun, terms: DeliveryTerms): boolean {
    const { outlet } = this;
    const { qos, count } = run;
    if (outlet === null) return qos === 0 && !this.context.queueQos0;
    if (this.#isCatchingUp && this.#queuesQos0()) return false;
    if (this.#qos0Order?.mayHold || (qos > 0 && this.gap !== undefined)) return false;
    if (this.receives !== null || !outlet.understands(run)) return false;
    if (qos === 0 && outlet.isFull) {
      this.context.metrics.messagesDroppedSlowClient += count;
      this.recordDrop('slow_client', '', count);
      return true;
    }
    if (!outlet.hasRoomFor(run.size)) return false;
    if (qos !== 0) {
      if (terms.qos < qos || this.expirySeconds !== 0 || this.room < count) return false;
      this.outbound.sendAll(qos, count, runIds);
    }
    outlet.publishRun(run, runIds);
    return true;
  }

  expectExpiry(expiresAtMs: number): void {
    this.#expiry ??= new QueueExpiry(this);
    this.#expiry.expect(expiresAtMs);
  }

  hasRoomFor(size: number): boolean {
    return this.queue.hasRoomFor(size);
  }

  get isSpilling(): boolean {
    return Boolean(this.queue.overflow);
  }

  isCrowdedOut(size: number): boolean {
    return this.queue.isCrowdedOut?.(size) ?? false;
  }

  reportFullQueue(): void {
    reportFullQueue(this);
  }

  /** Sends or queues a shared message. @returns false, without counting a drop, to decline it */
  take(message: Message, member: DeliveryTerms): boolean {
    const qos = message.qos < member.qos ? message.qos : member.qos;
    const retain = member.retainAsPublished && message.retain;
    // No publisher is refused for a member without the right, so nothing may exceed its limits.
    if (member.isRefused && !this.hasRoomFor(message.size)) return false;
    // Members that found this out only when sending would pass the message round for ever.
    if (this.outlet?.fits?.(message, qos, member.identifiers) === false) return false;
    return (
      this.#take(message, qos, retain, member.identifiers, member.filter) === OfferOutcome.accepted
    );
  }

  accepts(message: Message, member: DeliveryTerms): boolean {
    const qos = message.qos < member.qos ? message.qos : member.qos;
    return (
      this.mayReceive(message) && this.outlet?.fits?.(message, qos, member.identifiers) !== false
    );
  }

  takePacket(packet: PublishRun, member: DeliveryTerms): boolean {
    return member.identifiers === null && this.offerRun(packet, member);
  }

  /** Offers a message to a subscription that is not shared. The caller counts a drop. */
  takeFed(message: Message, qos: QoS, retain: boolean, terms: DeliveryTerms): OfferOutcome {
    const properties = this.gap?.propertiesFor(message, qos, terms) ?? terms.identifiers;
    return this.#take(message, qos, retain, properties, null);
  }

  #take(
    message: Message,
    qos: QoS,
    retain: boolean,
    identifiers: Uint8Array | null,
    groupFilter: string | null,
  ): OfferOutcome {
    if (this.#qos0Order !== null && this.queue.length === 0) this.sendHeld();
    const { outlet } = this;
    if (this.#withdrawn !== null) this.forgetWithdrawn();
    if (!this.mayReceive(message)) return OfferOutcome.unauthorized;
    if (qos > 0) {
      if (groupFilter !== null) this.worker?.noteJob(groupFilter, this.queue);
      if (!message.retain) return this.queue.take(message, qos, retain, identifiers, groupFilter);
      const { added, length } = this.queue;
      const outcome = this.queue.take(message, qos, retain, identifiers, groupFilter);
      if (this.queue.added > added) this.qos0Order.retained.add(message, added - length);
      return outcome;
    }
    if ((outlet === null || this.#isCatchingUp) && this.#queuesQos0()) {
      // QoS 0 never evicts a message that was acknowledged.
      if (!this.queue.hasRoomFor(message.size)) return OfferOutcome.queueFull;
      return this.queue.take(message, 0, retain, identifiers, groupFilter);
    }
    if (outlet === null) return OfferOutcome.away;
    const held = this.#qos0Order?.take(message, retain, identifiers, groupFilter) ?? null;
    if (held !== null) return held;
    if (outlet.isFull) return OfferOutcome.slowClient;
    if (!this.context.large.takes(message)) {
      this.context.memory.countRefusal('outgoing');
      return OfferOutcome.slowClient;
    }
    const header = publishHeader(0, retain, false);
    if (!outlet.publish(message, header, 0, identifiers)) return OfferOutcome.tooLarge;
    return OfferOutcome.accepted;
  }

  /** Notes a will that was just delivered, if it waits for more than the disk. */
  noteWill(will: Message): void {
    const { outlet, queue } = this;
    if (queue.length === 0) return;
    if (outlet !== null && !outlet.isFull && this.load <= this.inflightMax) return;
    this.qos0Order.addWill(will);
  }

  get qos0Order(): Qos0Order {
    this.#qos0Order ??= new Qos0Order(this, this.context.sessions);
    return this.#qos0Order;
  }

  sendHeld(): void {
    this.#qos0Order?.retained.sendDue();
  }

  /**
   * After a restart or a move: keeps all retained QoS 0 messages behind a part of the stored queue.
   * @param end the queue's `added` after the last retained message
   */
  restoreRetainedOrder(end: number = this.queue.added): void {
    if (this.queue.length > 0) this.qos0Order.retained.restore(end);
  }

  /** Whether QoS 0 is queued now: while offline, and then until it would overtake nothing. */
  #queuesQos0(): boolean {
    const { queueQos0, homes } = this.context;
    // Two homes have a moving session, and QoS 0 does not pause, so it could be queued twice.
    if (this.outlet === null) return queueQos0 && homes?.serves(this.clientId) !== false;
    if (this.load === 0) this.#isCatchingUp = false;
    return this.#isCatchingUp;
  }

  /**
   * Sends the retained messages in `walk` to a new subscription, now or by and by.
   * @param queuedTopics for a feed that a restart interrupted: the topics that it had queued
   */
  sendRetained(
    subscription: Subscription,
    walk: RetainedWalk,
    queuedTopics: ReadonlySet<string> | null = null,
    isWanted?: (message: Message) => boolean,
  ): void {
    this.#retained ??= new RetainedFeed(this);
    this.#retained.add(subscription, walk, queuedTopics, isWanted);
    this.advanceRetained();
  }

  fedTopics(subscription: Subscription): string[] | null {
    return this.#retained?.fedTopics(subscription) ?? null;
  }

  /** Sends or queues more of the retained messages that new subscriptions, and then a gap, are owed. */
  advanceRetained(): void {
    this.#retained?.advance();
    if (this.#retained?.isDone) this.#retained = null;
    if (this.#retained === null && this.#holds === 0 && this.takesMore) this.gap?.catchUp();
  }

  /** Sends queued messages while the window and the outlet have room. */
  pump(): void {
    const { outlet } = this;
    if (outlet === null || this.#holds > 0) return;
    this.sendHeld();
    this.queue.pump(outlet);
    if (this.#retained !== null || this.gap !== undefined) this.advanceRetained();
    if (this.feeds !== null) this.feeds.advance();
  }

  /**
   * Connects the session to an outlet. It resends unacknowledged messages in order and within the
   * client's Receive Maximum, then sends the queue. [MQTT-4.4.0-1]
   */
  attach(outlet: Outlet, receiveMaximum?: number): void {
    const { limits } = this.context;
    const { durable } = this;
    this.forgetWithdrawn();
    if (this.outlet !== null) this.feeds?.detach();
    this.outlet = outlet;
    this.context.sessions.rightWaits.get(this)?.followRules();
    openWindow(this, receiveMaximum);
    this.worker?.reset();
    this.#isCatchingUp = this.context.queueQos0;
    this.#outbound?.reset(this.inflightMax);
    if (this.inflightMessages > 0) this.qos0Order.retained.beforeResend();
    // Only 5.0 has a Receive Maximum. Older clients are slowed down by their `DiskBacklog`.
    this.#receiveMaximum = outlet.isMqtt5 ? limits.receiveMaximum : 0x3fff_ffff;
    this.#inbound?.reset(this.#receiveMaximum);
    if (durable !== null) {
      durable.attached();
      if (!durable.isSettled) this.#holdUntilSettled(durable);
    }
    this.advance();
  }

  /** Frees the empty windows and the held QoS 0 messages of a session that has gone offline. */
  shrink(): void {
    this.pace?.end();
    this.#qos0Order?.retained.clear();
    // The window of a session in memory also knows the next packet identifier.
    if (this.isDurable && this.inflightMessages === 0) this.#outbound = null;
    if (this.#inbound?.size === 0) this.#inbound = null;
  }

  /** Continues resending and sending, after an acknowledgement or a reconnect. */
  advance(): void {
    const { outlet } = this;
    if (outlet === null) return;
    if (this.inflightMessages > 0 && (this.#holds > 0 || !this.queue.resend(outlet))) return;
    this.#qos0Order?.retained.afterResend();
    this.pump();
  }

  /** Delays sending until the acknowledgements of the previous connection are durable. */
  #holdUntilSettled(durable: SessionStore): void {
    this.#holds += 1;
    durable.afterSettled(() => {
      this.#holds -= 1;
      this.advance();
    });
  }

  /**
   * Empties an ended session.
   * @returns the shared messages in memory that another member may still get
   */
  clear(): Delivery[] {
    this.pace?.end();
    this.worker?.reset();
    const shared = this.queue instanceof MemoryQueue ? this.queue.clear() : [];
    this.#retained?.clear();
    this.#qos0Order?.retained.clear();
    this.#expiry?.cancel();
    this.feeds?.clear();
    this.subscriptions.clear();
    this.worker = null;
    this.#outbound = null;
    this.#inbound = null;
    return shared;
  }
}
