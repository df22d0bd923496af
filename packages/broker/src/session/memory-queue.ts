/**
 * The QoS 1 and 2 queue of a session that is not stored. A message is sent at once if possible, and
 * otherwise waits in memory, or beyond that on the disk. Limits apply per session and in total.
 */

import { PacketType, type QoS } from '@godwit/protocol';
import { OutboundState } from '@godwit/protocol/internal';
import { deliveryBytes, messageBytes, smallBytes } from '../load/memory-budget.ts';
import type { Message } from '../message/message.ts';
import { publishHeader } from '../message/publish-header.ts';
import type { QueueBounds } from '../settings/chosen-bounds.ts';
import type { Tenant } from '../tenants/tenant.ts';
import { Delivery } from './delivery.ts';
import { OfferOutcome } from './outcome.ts';
import type { Outlet } from './outlet.ts';
import { makeRoom, reportFullQueue } from './room/full-queue.ts';
import { queueRoomBytes, shortQueueBytes } from './room/queue-memory.ts';
import { WaitingQueue } from './room/waiting-queue.ts';
import type { JobReturn, QueueOverflow, QueueOwner, SessionQueue } from './session-queue.ts';

export class MemoryQueue implements SessionQueue {
  readonly #session: QueueOwner;
  /** Null until the first message is queued. */
  #waiting: WaitingQueue | null;
  /** Bytes of the messages in flight that are kept for a resend. */
  inflightBytes: number;
  /** The resend that waits for a right. Other queues spend no memory on it. */
  declare stalled: { outlet: Outlet; id: number; delivery: Delivery } | undefined;
  /** Replaces the session's `advance` after a read from the disk. Only the queue of a group has it. */
  declare onLoaded: (() => void) | undefined;

  constructor(session: QueueOwner) {
    this.#session = session;
    this.#waiting = null;
    this.inflightBytes = 0;
  }

  get length(): number {
    return this.#waiting === null ? 0 : this.#waiting.length;
  }

  get bytes(): number {
    return this.#waiting === null ? 0 : this.#waiting.bytes;
  }

  get added(): number {
    return this.#waiting === null ? 0 : this.#waiting.added;
  }

  /** The newest messages, if they wait on the disk. */
  get overflow(): QueueOverflow | null {
    return this.#waiting === null ? null : this.#waiting.overflow;
  }

  get messagesMax(): number {
    const own = this.#ownBounds;
    const { limits } = this.#session.context;
    return this.#waiting?.messagesMax(own) ?? own?.queueMessagesMax ?? limits.queueMessagesMax;
  }

  get bytesMax(): number {
    const own = this.#ownBounds;
    const { limits } = this.#session.context;
    return this.#waiting?.bytesMax(own) ?? own?.queueBytesMax ?? limits.queueBytesMax;
  }

  get memoryBytes(): number {
    const { length = 0, bytes = 0 } = this.#waiting?.inMemory ?? {};
    const kept = length + (this.inflightBytes === 0 ? 0 : this.#session.inflightMessages);
    return bytes + this.inflightBytes + kept * (messageBytes + deliveryBytes);
  }

  chargeTo(tenant: Tenant | undefined): void {
    this.#waiting?.chargeTo(tenant);
  }

  isCrowdedOut(size: number): boolean {
    const waiting = this.#queue;
    return (
      waiting.isWithinBounds(this.#ownBounds, size) &&
      this.memoryBytes <= shortQueueBytes(this.#session.context) &&
      size > this.#roomBytes(size) &&
      !waiting.hasPlaceFor(size, false)
    );
  }

  hasRoomFor(size: number): boolean {
    const { large } = this.#session.context;
    if (this.#session.takesMore && large.hasRoomFor(size))
      return this.#session.expirySeconds === 0 || this.#hasMemoryInFlight(size);
    return this.#queue.isWithinBounds(this.#ownBounds, size) && this.#hasCommonRoom(size);
  }

  take(
    message: Message,
    qos: QoS,
    retain: boolean,
    identifiers: Uint8Array | null,
    groupFilter: string | null,
  ): OfferOutcome {
    const session = this.#session;
    const { outlet, outbound, context } = session;
    const isNext = outlet !== null && session.takesMore;
    const isSentNow = isNext && context.large.takes(message);
    const isKept = !isSentNow || (qos > 0 && this.#mustKeep(qos, groupFilter));
    const { size } = message;
    const hasRoom =
      !isKept || (isSentNow ? this.#hasMemoryInFlight(size) : this.#hasCommonRoom(size));
    // At a total limit, dropping this session's older messages might not free any memory.
    if (!hasRoom && !context.queueGate.hasAdmitted(session)) {
      reportFullQueue(session);
      return OfferOutcome.queueFull;
    }
    if (isSentNow) {
      const kept = isKept
        ? this.#counted(new Delivery(message, qos, retain, identifiers, groupFilter))
        : undefined;
      const packetId = qos === 0 ? 0 : outbound.send(qos, kept);
      const header = publishHeader(qos, retain, false);
      const isSent = this.#write(outlet, message, packetId, header, identifiers);
      return isSent ? OfferOutcome.accepted : OfferOutcome.tooLarge;
    }
    if (!makeRoom(session, message.size)) return OfferOutcome.queueFull;
    const waiting = this.#queue;
    if (session.tenant !== undefined) waiting.chargeTo(session.tenant);
    const delivery = new Delivery(message, qos, retain, identifiers, groupFilter);
    if (!waiting.add(this.#ownBounds, delivery, this.#mayWaitInMemory(size)))
      return OfferOutcome.queueFull;
    if (message.expiresAtMs !== 0) session.expectExpiry(message.expiresAtMs);
    if (isNext) context.large.wait(session, message.size);
    return OfferOutcome.accepted;
  }

  async oldest(): Promise<Message | undefined> {
    return this.#waiting?.at(0)?.message;
  }

  async some(test: (message: Message) => boolean, includesInflight: boolean): Promise<boolean> {
    const all: unknown[] = this.first(this.length);
    if (includesInflight) this.#session.outbound.inOrder((_, __, one) => all.push(one));
    if (all.some(one => one instanceof Delivery && test(one.message))) return true;
    return (await this.overflow?.some(this.#session, test)) === true;
  }

  dropOldest(): boolean {
    return this.#waiting?.dropOldest() === true;
  }

  /** The message at this index, counted from the oldest; undefined if it is on the disk. */
  at(index: number): Delivery | undefined {
    return this.#waiting?.inMemory.at(index);
  }

  /** Like {@link at}, but also reads the first message on the disk, if there is memory for it. */
  load(index: number): Delivery | undefined {
    const mayRead = index === 0 || (this.overflow !== null && this.#hasMemory(smallBytes));
    return mayRead ? this.#waiting?.at(index) : this.at(index);
  }

  removeAt(index: number): void {
    if (index === 0) this.dropOldest();
    else this.#waiting!.inMemory.removeAt(index);
  }

  returnJobs(step: JobReturn): void {
    const { outbound } = this.#session;
    const isJob = ({ qos, groupFilter }: Delivery): boolean => qos > 0 && groupFilter !== null;
    const give = (job: Delivery): boolean => step.give(job.message, job.groupFilter!);
    if (step.includesInflight) {
      outbound.inOrder((packetId, _, delivery) => {
        // A QoS 2 delivery that has begun must not go to another member. [MQTT-4.8.2-5]
        if (!(delivery instanceof Delivery) || delivery.qos === 2) return;
        if (!isJob(delivery) || !give(delivery)) return;
        this.settled(delivery);
        outbound.release(packetId);
      });
    }
    const given = new Set<Delivery>();
    for (const job of this.first(this.length).filter(isJob).slice(0, step.messagesMax)) {
      if (!give(job)) break;
      given.add(job);
    }
    if (given.size > 0) this.#waiting!.inMemory.remove(given);
  }

  reservePacketId(): number {
    return this.#session.outbound.send(1, undefined);
  }

  pump(outlet: Outlet): void {
    const waiting = this.#waiting;
    if (waiting === null || waiting.length === 0) return;
    const session = this.#session;
    const { outbound, context } = session;
    const steadyMs = context.clock.steadyMs();
    for (; waiting.length > 0 && outbound.hasRoom && !outlet.isFull; session.sendHeld()) {
      const delivery = waiting.at(0);
      if (delivery === undefined) return;
      const { message, qos, retain, identifiers, groupFilter } = delivery;
      const isExpired = message.isExpiredInQueue(steadyMs);
      const isAllowed = isExpired || session.mayReceive(message);
      if (!isAllowed && session.waitsForRight(message, groupFilter, false)) return;
      if (!context.large.admits(session, message)) return;
      waiting.dropOldest();
      if (isExpired) {
        context.metrics.messagesDroppedExpired += 1;
        session.recordDrop('expired', message.topic);
        continue;
      }
      if (!isAllowed) {
        this.#lost(delivery, OfferOutcome.unauthorized);
        continue;
      }
      const packetId =
        qos === 0
          ? 0
          : outbound.send(
              qos,
              this.#mustKeep(qos, groupFilter) ? this.#counted(delivery) : undefined,
            );
      const header = publishHeader(qos, retain, false);
      if (!this.#write(outlet, message, packetId, header, identifiers)) {
        this.#lost(delivery, OfferOutcome.tooLarge);
      }
    }
  }

  resend(outlet: Outlet): boolean {
    const session = this.#session;
    const { outbound } = session;
    for (
      let id = this.#takeStalled(outlet) || outbound.nextOwed();
      id !== 0;
      id = outbound.nextOwed()
    ) {
      if (outbound.stateOf(id) === OutboundState.awaitingPubcomp) {
        outlet.acknowledge(PacketType.pubrel, id, 0);
        continue;
      }
      const delivery = outbound.messageOf(id) as Delivery | undefined;
      if (delivery === undefined) continue;
      const { message, qos, retain, identifiers } = delivery;
      const isBegun = qos === 2;
      if (!session.mayReceive(message)) {
        if (session.waitsForRight(message, isBegun ? null : delivery.groupFilter, true)) {
          this.stalled = { outlet, id, delivery };
          return false;
        }
        this.settled(delivery);
        outbound.release(id);
        this.#lost(delivery, OfferOutcome.unauthorized, isBegun);
        continue;
      }
      const header = publishHeader(qos, retain, true);
      if (!this.#write(outlet, message, id, header, identifiers)) {
        this.#lost(delivery, OfferOutcome.tooLarge, isBegun);
      }
    }
    return true;
  }

  /** Returns up to `count` of the oldest messages that wait in memory, without removing them. */
  first(count: number): Delivery[] {
    return this.#waiting === null ? [] : this.#waiting.inMemory.first(count);
  }

  /**
   * Empties the queue of an ended session.
   * @returns the shared messages that another member may still get, oldest first: those in flight
   *   with QoS 1, and those that wait in memory. The overflow passes its own on.
   */
  clear(): Delivery[] {
    const shared: Delivery[] = [];
    if (this.#session.load === 0) return shared;
    this.#session.outbound.inOrder((_, state, kept) => {
      const delivery = kept as Delivery | undefined;
      this.settled(delivery);
      // A QoS 2 delivery that has begun must not go to another member. [MQTT-4.8.2-5]
      if (state !== OutboundState.awaitingPuback) return;
      if (delivery !== undefined && delivery.groupFilter !== null) shared.push(delivery);
    });
    shared.push(...this.first(this.length).filter(({ groupFilter }) => groupFilter !== null));
    this.#waiting?.clear();
    return shared;
  }

  /** Stops counting the memory of a delivery that has left the outbound window. */
  settled(delivery: unknown): void {
    if (!(delivery instanceof Delivery) || !delivery.isCounted) return;
    delivery.isCounted = false;
    this.inflightBytes -= delivery.message.size;
    this.#session.context.memory.release(delivery.message);
  }

  /** The packet identifier of the stalled resend, if this connection still needs it; otherwise 0. */
  #takeStalled(outlet: Outlet): number {
    const { stalled } = this;
    if (stalled === undefined) return 0;
    this.stalled = undefined;
    const isDue = this.#session.outbound.messageOf(stalled.id) === stalled.delivery;
    return isDue && stalled.outlet === outlet ? stalled.id : 0;
  }

  /** Counts the memory of a delivery that enters the outbound window. */
  #counted(delivery: Delivery): Delivery {
    delivery.isCounted = true;
    this.inflightBytes += delivery.message.size;
    this.#session.context.memory.hold(delivery.message);
    return delivery;
  }

  get #queue(): WaitingQueue {
    this.#waiting ??= new WaitingQueue(this.#session.context, () =>
      this.onLoaded ? this.onLoaded() : this.#session.advance(),
    );
    return this.#waiting;
  }

  get #ownBounds(): QueueBounds | undefined {
    return this.#session.ownLimits?.limits;
  }

  /** Whether the tenant's limit, and the memory or the disk, have room. A lack of memory is counted. */
  #hasCommonRoom(size: number): boolean {
    const { context, tenant } = this.#session;
    if (tenant?.hasRoom('queuedBytes', size) === false) return false;
    if (this.#queue.hasPlaceFor(size, this.#mayWaitInMemory(size))) return true;
    if (this.overflow === null && context.queued.hasRoomFor(size))
      context.memory.countRefusal('queues');
    return false;
  }

  #mayWaitInMemory(size: number): boolean {
    const { queued } = this.#session.context;
    return this.overflow === null && queued.hasRoomFor(size) && this.#hasMemory(size);
  }

  /** Whether a message that is sent at once can be kept for a resend. A refusal is counted. */
  #hasMemoryInFlight(size: number): boolean {
    if (this.#hasMemory(size)) return true;
    this.#session.context.memory.countRefusal('queues');
    return false;
  }

  /** Whether the queue's part of the memory budget has room. */
  #hasMemory(size: number): boolean {
    return this.#session.context.memory.hasAmpleRoom(size) || size <= this.#roomBytes(size);
  }

  /** A large message may use the reserve of the pool only if it can be sent soon. */
  #roomBytes(size: number): number {
    const { outlet, context } = this.#session;
    const mayUseReserve = size <= smallBytes || (outlet !== null && context.large.hasRoomFor(size));
    return queueRoomBytes(context, 'queues', this.memoryBytes, mayUseReserve);
  }

  /** Whether a sent message may be needed again, for a later connection or another member. */
  #mustKeep(qos: QoS, groupFilter: string | null): boolean {
    return this.#session.expirySeconds !== 0 || (groupFilter !== null && qos === 1);
  }

  /**
   * @returns false if the message is too large for the client; its packet identifier is then freed
   */
  #write(
    outlet: Outlet,
    message: Message,
    packetId: number,
    header: number,
    identifiers: Uint8Array | null,
  ): boolean {
    if (outlet.publish(message, header, packetId, identifiers)) return true;
    if (packetId === 0) return false;
    const { outbound } = this.#session;
    this.settled(outbound.messageOf(packetId));
    outbound.release(packetId);
    return false;
  }

  /**
   * Drops an undeliverable message. Another member may get it, unless QoS 2 has begun.
   * [MQTT-3.1.2-25]
   */
  #lost({ message, groupFilter }: Delivery, outcome: OfferOutcome, isBegun = false): void {
    const { router, clock } = this.#session.context;
    if (groupFilter === null || isBegun) this.#session.dropped(message, outcome);
    else router.redeliver(message, groupFilter, this.#session, clock.steadyMs());
  }
}
