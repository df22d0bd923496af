/** The filters and group members that one peer has announced, as subscriptions in the router. */
import { parseTopicFilter, type QoS } from '@godwit/protocol';
import { BoundedMap } from '@godwit/runtime/internal';
import type { Message } from '../../message/message.ts';
import type { QueueGate } from '../../routing/queue-gate.ts';
import type { DeliveryTerms, Receiver, SharedReceiver } from '../../routing/receiver.ts';
import { Subscription } from '../../routing/subscription.ts';
import type { KeptCopies } from '../group-copies/kept-copies.ts';
import type { MeshContext } from '../peers/mesh-context.ts';
import type { Peer } from '../peers/peer.ts';
import { type FilterRow, Flag, jobRoomShift, type MemberRow } from '../wire/announcements.ts';
import { demand, isCount } from '../wire/frames.ts';
import type { HashedFilters } from './hashed-filters.ts';
import { RemotePart } from './reader-parts.ts';

/** A peer's first filters go into the router's tree, which matches faster but takes 460 B each. */
const treeFiltersMax = 256;

/** Upper bound on the topics that are remembered as refused by one member. */
const refusalsMax = 10_000;

/** Stands for a full queue on another home. It counts as durable to keep QoS 1 off the fast lane. */
export const fullQueue: Receiver = {
  clientId: '\0',
  isRemote: true,
  isDurable: true,
  offer: () => {},
  offerRun: () => true,
};

/** Stands for the queues of a filter on another home, if none of them has room. */
const noRoom: Receiver = { ...fullQueue, hasRoomFor: () => false };

/** A member of a shared subscription whose session is on another home. */
export class RemoteMember implements SharedReceiver {
  readonly isRemote: boolean = true;
  readonly inflightMessages: number = 0;
  readonly clientId: string;
  readonly peer: Peer;
  flags = 0;
  /** The load at the last report, plus the messages that this home has sent since. */
  load = 0;
  /** The room at the last report, minus the messages that this home has sent since. */
  room = 0;
  /** By topic: the smallest size that the member has refused. Null until it refuses a message. */
  #refusals: Map<string, number> | null = null;
  readonly #number: number;
  readonly #gate: QueueGate;
  readonly #interest: RemoteInterest;

  constructor(
    peer: Peer,
    number: number,
    clientId: string,
    gate: QueueGate,
    interest: RemoteInterest,
  ) {
    this.peer = peer;
    this.clientId = clientId;
    this.#number = number;
    this.#gate = gate;
    this.#interest = interest;
  }

  get isDurable(): boolean {
    return (this.flags & Flag.stored) !== 0;
  }

  get isConnected(): boolean {
    return this.peer.isKnown && (this.flags & Flag.connected) !== 0;
  }

  get isReady(): boolean {
    const { isKnown, routing } = this.peer;
    return isKnown && !routing.isLocalOnly && (this.flags & Flag.ready) !== 0;
  }

  get isBehind(): boolean {
    return (this.flags & Flag.behind) !== 0;
  }

  get isReachable(): boolean {
    return this.peer.isKnown && !this.peer.queue.isFull;
  }

  get jobRoom(): number {
    return this.isReady && this.isReachable && this.peer.link !== null ? this.room : 0;
  }

  get isInMemory(): boolean {
    return (this.flags & Flag.inMemory) !== 0;
  }

  hasRoomFor(): boolean {
    return (this.flags & Flag.full) === 0;
  }

  refused(topic: string, size: number): void {
    this.#refusals ??= new BoundedMap(refusalsMax);
    this.#refusals.set(topic, Math.min(size, this.#refusals.get(topic) ?? size));
  }

  accepts({ topic, size }: Message): boolean {
    return size < (this.#refusals?.get(topic) ?? Number.POSITIVE_INFINITY);
  }

  take(message: Message, { filter, qos }: DeliveryTerms, mustStore = false): boolean {
    if (this.peer.routing.isLocalOnly || !this.accepts(message)) return false;
    const isQueued = message.qos > 0 && qos > 0;
    const fits = isQueued ? this.hasRoomFor() || this.#gate.hasAdmitted(this) : this.isConnected;
    if (!fits) return false;
    if (isQueued) this.load += 1;
    if (isQueued && this.room > 0) this.room -= 1;
    // A QoS 2 delivery may have begun, and then must not go to another member. [MQTT-4.8.2-5]
    const copyNumber =
      Math.min(message.qos, qos) === 1 ? this.#interest.keep(message, filter) : undefined;
    const isStored =
      this.isDurable || mustStore || (isQueued && this.#interest.keepsStored(filter));
    this.peer.addressGroup(filter, this.#number, isStored, copyNumber);
    return true;
  }

  /** A group calls only {@link take}. */
  offer(): void {}

  offerRun(): boolean {
    return false;
  }
}

export class RemoteInterest {
  readonly #context: MeshContext;
  readonly #peer: Peer;
  readonly #filters = new Map<string, Subscription>();
  readonly #full = new Map<string, Subscription>();
  readonly #members = new Map<number, Subscription<RemoteMember>>();
  /** For each group, the number of the peer's members that have `Flag.inMemory`. */
  readonly #inMemory = new Map<string, number>();
  /** The numbers of the members that the peer has not announced on its current link yet. */
  #unconfirmed = new Set<number>();
  readonly #copies: KeptCopies;
  readonly #hashed: HashedFilters;

  constructor(context: MeshContext, peer: Peer, copies: KeptCopies, hashed: HashedFilters) {
    this.#hashed = hashed;
    this.#copies = copies;
    this.#context = context;
    this.#peer = peer;
  }

  get size(): number {
    return this.#filters.size + this.#hashed.countOf(this.#peer) + this.#members.size;
  }

  setFilter([filter, flags, readerName]: FilterRow): void {
    demand(typeof filter === 'string' && parseTopicFilter(filter)?.share === null, 'filter');
    const qos = flags & Flag.stored ? 1 : 0;
    const isPresent = (flags & Flag.present) !== 0;
    if (readerName !== undefined) {
      const part = new RemotePart(this.#peer, readerName, (flags & Flag.full) !== 0);
      const wanted = isPresent ? subscriptionOf(part, filter, 1) : null;
      this.#put(this.#filters, `${filter}\0${readerName}`, wanted);
      return;
    }
    const wantsOrigin = (flags & Flag.origin) !== 0;
    const lacksRoom = isPresent && (flags & Flag.noRoom) !== 0;
    if (lacksRoom) this.#peer.fullFilters.add(filter);
    else this.#peer.fullFilters.delete(filter);
    const wasHashed = this.#hashed.remove(this.#peer, filter);
    const isHashed =
      isPresent &&
      !wantsOrigin &&
      !lacksRoom &&
      this.#filters.size >= treeFiltersMax &&
      this.#hashed.add(this.#peer, filter, qos);
    if (wasHashed || isHashed) this.#context.router.noteChange(filter);
    const wanted =
      isPresent && !isHashed ? subscriptionOf(this.#peer, filter, qos, wantsOrigin) : null;
    this.#put(this.#filters, filter, wanted);
    const full = flags & Flag.full ? fullQueue : lacksRoom && noRoom;
    this.#put(this.#full, filter, full ? subscriptionOf(full, filter, 1) : null);
  }

  setMember([number, flags, load, filter, clientId, qos, refusal]: MemberRow): void {
    demand(isCount(number) && isCount(flags) && isCount(load), 'member');
    if (refusal !== undefined) {
      demand(typeof refusal?.[0] === 'string' && isCount(refusal[1]), 'refusal');
      this.#members.get(number)?.receiver.refused(...refusal);
      return;
    }
    this.#unconfirmed.delete(number);
    this.#countInMemory(number, -1);
    if ((flags & Flag.present) === 0) this.#put(this.#members, number, null);
    else if (filter !== undefined) {
      demand(typeof filter === 'string' && parseTopicFilter(filter)?.share, 'group');
      demand(typeof clientId === 'string' && (qos === 0 || qos === 1 || qos === 2), 'member');
      const member = new RemoteMember(this.#peer, number, clientId, this.#context.queueGate, this);
      member.flags = flags;
      this.#put(this.#members, number, subscriptionOf(member, filter, qos));
    }
    const member = this.#members.get(number);
    if (member === undefined) return;
    Object.assign(member.receiver, { flags, load, room: flags >> jobRoomShift });
    this.#context.router.groups.get(member.filter)?.backlog?.wake();
    this.#countInMemory(number, 1);
  }

  /**
   * Keeps a copy of a message if the peer could give it to a member without a stored session.
   * @returns the copy's number; undefined if no copy is kept
   */
  keep(message: Message, filter: string): number | undefined {
    if (!this.#inMemory.has(filter)) return undefined;
    const group = this.#context.router.groups.get(filter);
    // A copy could repeat a QoS 2 delivery, and a message that the peer stores is safe without one.
    if (message.qos === 2 && (group?.keepsStored || group?.mayDeliverWithQos2)) return undefined;
    return this.#copies.keep(this.#peer, message, filter);
  }

  keepsStored(filter: string): boolean {
    return this.#context.router.groups.get(filter)?.keepsStored === true;
  }

  /**
   * Forgets the filters, because a new link announces everything again. The members stay until
   * {@link dropUnconfirmed}, or a worker that leaves meanwhile would take itself for the last one.
   */
  reset(): void {
    this.#unconfirmed = new Set(this.#members.keys());
    this.#peer.fullFilters.clear();
    if (this.#hashed.clear(this.#peer)) this.#context.router.noteChange('#');
    for (const table of [this.#filters, this.#full]) {
      for (const subscription of table.values()) this.#context.router.remove(subscription);
      table.clear();
    }
  }

  /** Removes the members that the peer has not announced since {@link reset}. */
  dropUnconfirmed(): void {
    for (const number of this.#unconfirmed) this.setMember([number, 0, 0]);
  }

  #countInMemory(number: number, change: 1 | -1): void {
    const member = this.#members.get(number);
    if (member === undefined || !member.receiver.isInMemory) return;
    const count = (this.#inMemory.get(member.filter) ?? 0) + change;
    if (count === 0) this.#inMemory.delete(member.filter);
    else this.#inMemory.set(member.filter, count);
  }

  #put<Key, Value extends Subscription>(
    table: Map<Key, Value>,
    key: Key,
    next: Value | null,
  ): void {
    const { router } = this.#context;
    const old = table.get(key);
    if (next === null) table.delete(key);
    else {
      table.set(key, next);
      router.add(next);
    }
    if (old !== undefined) router.remove(old);
  }
}

/** @param noLocal keeps messages off the fast lane, and makes a `Peer` send their publisher */
function subscriptionOf<Target extends Receiver>(
  receiver: Target,
  filter: string,
  qos: QoS,
  noLocal = false,
): Subscription<Target> {
  const options = { qos, noLocal, retainAsPublished: true, identifier: 0 };
  return new Subscription(receiver, filter, options, null);
}
