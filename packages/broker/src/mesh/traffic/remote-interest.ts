/** The filters and group members that one peer has announced, as subscriptions in the router. */
import { parseTopicFilter, type QoS } from '@godwit/protocol';
import type { Message } from '../../message/message.ts';
import type { QueueGate } from '../../routing/queue-gate.ts';
import type { DeliveryTerms, Receiver, SharedReceiver } from '../../routing/receiver.ts';
import { Subscription } from '../../routing/subscription.ts';
import type { MeshContext } from '../peers/mesh-context.ts';
import type { Peer } from '../peers/peer.ts';
import { type FilterRow, Flag, type MemberRow } from '../wire/announcements.ts';
import { demand, isCount } from '../wire/frames.ts';

/** Stands for a full queue on another home. It counts as durable to keep QoS 1 off the fast lane. */
export const fullQueue: Receiver = {
  clientId: '\0',
  isRemote: true,
  isDurable: true,
  offer: () => {},
  offerRun: () => true,
};

/** A member of a shared subscription whose session is on another home. */
export class RemoteMember implements SharedReceiver {
  readonly isRemote: boolean = true;
  readonly inflightMessages: number = 0;
  readonly clientId: string;
  readonly peer: Peer;
  flags = 0;
  /** The load at the last report, plus the messages that this home has sent since. */
  load = 0;
  readonly #number: number;
  readonly #gate: QueueGate;

  constructor(peer: Peer, number: number, clientId: string, gate: QueueGate) {
    this.peer = peer;
    this.clientId = clientId;
    this.#number = number;
    this.#gate = gate;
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

  hasRoomFor(): boolean {
    return (this.flags & Flag.full) === 0;
  }

  take(message: Message, { filter, qos }: DeliveryTerms): boolean {
    if (this.peer.routing.isLocalOnly) return false;
    const isQueued = message.qos > 0 && qos > 0;
    const fits = isQueued ? this.hasRoomFor() || this.#gate.hasAdmitted(this) : this.isConnected;
    if (!fits) return false;
    if (isQueued) this.load += 1;
    this.peer.addressGroup(filter, this.#number, this.isDurable);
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

  constructor(context: MeshContext, peer: Peer) {
    this.#context = context;
    this.#peer = peer;
  }

  get size(): number {
    return this.#filters.size + this.#members.size;
  }

  setFilter([filter, flags]: FilterRow): void {
    demand(typeof filter === 'string' && parseTopicFilter(filter)?.share === null, 'filter');
    const qos = flags & Flag.stored ? 1 : 0;
    const wanted = flags & Flag.present ? subscriptionOf(this.#peer, filter, qos) : null;
    this.#put(this.#filters, filter, wanted);
    this.#put(this.#full, filter, flags & Flag.full ? subscriptionOf(fullQueue, filter, 1) : null);
  }

  setMember([number, flags, load, filter, clientId, qos]: MemberRow): void {
    demand(isCount(number) && isCount(flags) && isCount(load), 'member');
    if ((flags & Flag.present) === 0) this.#put(this.#members, number, null);
    else if (filter !== undefined) {
      demand(typeof filter === 'string' && parseTopicFilter(filter)?.share, 'group');
      demand(typeof clientId === 'string' && (qos === 0 || qos === 1 || qos === 2), 'member');
      const member = new RemoteMember(this.#peer, number, clientId, this.#context.queueGate);
      this.#put(this.#members, number, subscriptionOf(member, filter, qos));
    }
    const member = this.#members.get(number)?.receiver;
    if (member === undefined) return;
    member.flags = flags;
    member.load = load;
  }

  clear(): void {
    for (const table of [this.#filters, this.#full, this.#members]) {
      for (const subscription of table.values()) this.#context.router.remove(subscription);
      table.clear();
    }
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

function subscriptionOf<Target extends Receiver>(
  receiver: Target,
  filter: string,
  qos: QoS,
): Subscription<Target> {
  const options = { qos, noLocal: false, retainAsPublished: true, identifier: 0 };
  return new Subscription(receiver, filter, options, null);
}
