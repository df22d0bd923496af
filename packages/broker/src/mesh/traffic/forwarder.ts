/** Decides which homes get a message that was published here, and passes on messages of groups. */

import { Accepted } from '../../durable/acceptor.ts';
import type { Message } from '../../message/message.ts';
import { hashBytes } from '../../routing/hash-bytes.ts';
import type { ForeignValue, ForwardVerdict } from '../../routing/other-homes.ts';
import type { Receiver } from '../../routing/receiver.ts';
import { isBridgeState, isHomesOwn } from '../../routing/reserved-topic.ts';
import type { Route } from '../../routing/route.ts';
import { commitLater } from '../peers/mesh-context.ts';
import { Peer } from '../peers/peer.ts';
import type { PeerTable } from '../peers/peer-table.ts';
import { isNeededPart, localParts } from './reader-parts.ts';
import { fullQueue, RemoteMember } from './remote-interest.ts';

/** After this many hops, a home prefers its own members even if they are offline. */
const settlingHops = 2;
/** After this many hops, a message that no member takes is dropped. */
const hopsMax = 16;
const bridgeStateFilter = '$SYS/broker/connection/+/state';

export class Forwarder {
  readonly #table: PeerTable;

  constructor(table: PeerTable) {
    this.#table = table;
  }

  /** Whether a move or this home's start holds the message back. */
  isHeld({ qos, retain, topic }: Pick<Message, 'qos' | 'retain' | 'topic'>): boolean {
    return this.#table.isPaused && (qos > 0 || retain) && !staysHere(topic);
  }

  verdict(message: Message, route: Route): ForwardVerdict {
    const table = this.#table;
    if (message.qos === 0 && !message.retain) return 'go';
    if (table.isPaused && this.isHeld(message)) return 'wait';
    if (message.qos > 0 && hasFullQueue(route)) return 'refuse';
    const isDiskFull = message.qos > 0 && table.context.durability?.isFull === true;
    if ((!table.hasFullQueue && !isDiskFull) || staysHere(route.topic)) return 'go';
    if (isDiskFull && table.unknown.length > 0) return 'refuse';
    const full = this.#receiversOf(message, route).filter(({ queue }) => queue.isFull);
    if (full.length === 0) return 'go';
    return full.every(({ isKnown }) => isKnown) ? 'wait' : 'refuse';
  }

  /** The peers whose queues may get a message. */
  #receiversOf({ qos, retain }: Message, route: Route): Peer[] {
    const { topic, subscriptions, groups } = route;
    const { unknown, undecided } = this.#table;
    if (isBridgeState(topic)) return [...this.#table.peers.values()];
    const found: (Receiver | null | undefined)[] = retain ? [this.#table.retainingPeer(topic)] : [];
    if (qos > 0) {
      if (unknown.length > 0) found.push(undecided, ...unknown);
      for (const { receiver } of subscriptions.concat(groups.flatMap(({ members }) => members))) {
        const hasPeer = receiver instanceof RemoteMember || isNeededPart(receiver, route);
        found.push(hasPeer ? receiver.peer : receiver);
      }
    }
    return found.filter(receiver => receiver instanceof Peer);
  }

  /** Sends a message that the router has delivered. @returns whether an unknown peer may want it */
  forward(message: Message, route: Route, ifRoom: boolean): boolean {
    const { topic, groups } = route;
    const table = this.#table;
    if (message.retain) table.retainingPeer(topic)?.addressRetained(ifRoom);
    const isForAll = isBridgeState(topic);
    if (isForAll) {
      for (const peer of table.peers.values()) {
        peer.addressPlain(true);
        if (message.retain) peer.addressRetained(false);
      }
    }
    if (message.qos > 0) table.checkLeases();
    const isGuess =
      message.qos > 0 &&
      table.unknown.length > 0 &&
      !table.context.router.isPrivate(topic) &&
      !isHomesOwn(topic);
    if (isGuess) {
      for (const peer of table.unknown) peer.addressPlain(true);
      // A group that took nothing may have a member that can on an unknown home.
      const served = groups.filter(({ hasTakenLast }) => hasTakenLast);
      const except = served.map(({ members }) => members[0].filter);
      table.undecided!.enqueue(message, { except }, true);
    }
    const { time, routing, settings, context } = table;
    const needsTime = message.retain || isGuess || (settings.strictOrder && message.qos > 0);
    routing.timeUs = needsTime ? time.nextUs() : 0;
    const goneAtMs = message.isWill ? context.durability?.heldWills.routedGoneAtMs : null;
    const goneUs = typeof goneAtMs === 'number' ? time.fromMonotonic(goneAtMs) : undefined;
    if (context.router.partCount > 0) this.#addressParts(route);
    this.dispatch(message, 0, routing.timeUs || undefined, goneUs);
    routing.parts = undefined;
    return isGuess || (isForAll && table.peers.size > 0);
  }

  /** Sends a value at once, without the log. Its stored copy follows behind older values that still wait. */
  retainUnstored(message: Message, ifRoom: boolean): ForeignValue {
    const table = this.#table;
    const kept = message.kept();
    const { topic, publisher, account: keep } = message;
    const envelope = { keep, ifRoom: ifRoom || undefined, publisher, timeUs: table.routing.timeUs };
    table.retainingPeer(topic)!.sendOnce(kept, 0, envelope);
    return {
      message: kept,
      enqueue: () => table.retainingPeer(topic)?.enqueue(kept, envelope, true),
    };
  }

  /** Call this last, because every addressed peer must learn which parts have the message already. */
  #addressParts(route: Route): void {
    const { routing } = this.#table;
    for (const { receiver } of route.subscriptions)
      if (isNeededPart(receiver, route)) receiver.peer.addressPlain(true);
    if (routing.addressed.length > 0) routing.parts = localParts(route);
  }

  /** Gives a home that has just joined the retained states of the bridges. */
  sendBridgeStates(peer: Peer): void {
    const { retained, clock, durability } = this.#table.context;
    for (const found of retained.match(bridgeStateFilter, clock)) {
      if (found === null) continue;
      const message = found.copy();
      durability?.acceptor.begin(message);
      peer.enqueue(message, { keep: message.account }, true);
      durability?.acceptor.commit(message);
    }
  }

  /** Sends a message to the peers that were addressed while it was routed. */
  dispatch(message: Message, hops: number, timeUs?: number, goneUs?: number): void {
    const { addressed } = this.#table.routing;
    while (addressed.length > 0) addressed.pop()!.dispatch(message, hops, timeUs, goneUs);
  }

  /** Like {@link dispatch}, for a message from a group's backlog or a member's queue. */
  dispatchJob(message: Message): void {
    const { routing } = this.#table;
    routing.hasWaited = true;
    this.dispatch(message, 0);
    routing.hasWaited = false;
  }

  /** Passes on a message that a member of a group cannot deliver. */
  redeliver(message: Message, filter: string, from: Receiver | null): void {
    const { durability, metrics, queued } = this.#table.context;
    durability?.acceptor.begin(message);
    if (this.place(message, filter, from, 0)) metrics.messagesReassigned += 1;
    this.dispatchJob(message);
    if (durability?.acceptor.commit(message) !== Accepted.refused) return;
    if (queued.hasRoomFor(message.size)) {
      // The message waits for the disk within the memory limits of queues.
      const kept = message.kept();
      kept.willId = 0;
      queued.add(kept);
      void commitLater(durability, durability.acceptor.refused(kept, false, null, 0)).then(() =>
        queued.remove(kept),
      );
    } else metrics.messagesDroppedStorageFull += 1;
  }

  /** Finds a member of a group on any home. {@link dispatch} follows. @returns false for a drop */
  place(message: Message, filter: string, except: Receiver | null, hops: number): boolean {
    const table = this.#table;
    const { queueGate, router } = table.context;
    const mustWait = table.isQuiet && message.qos > 0;
    if (!mustWait) {
      if (this.#offer(message, filter, except, hops)) return true;
      queueGate.isForced = true;
      const isTaken = this.#offer(message, filter, except, Math.max(hops, settlingHops));
      queueGate.isForced = false;
      if (isTaken) return true;
    }
    table.checkLeases();
    if (mustWait || (message.qos > 0 && table.unknown.length > 0)) {
      table.undecided!.addressGroup(filter, 0, true);
      return true;
    }
    if (router.keepShared?.(message, filter, hops === 0)) return true;
    router.dropShared(filter.split('/')[1], message);
    return false;
  }

  #offer(message: Message, filter: string, except: Receiver | null, hops: number): boolean {
    const { routing, context } = this.#table;
    const group = context.router.groupOf(filter);
    if (group === undefined) return false;
    const hash = hashBytes(message.bytes, message.topicStart, message.topicEnd);
    routing.isLocalOnly = true;
    const isTaken = hops >= settlingHops && group.deliver(message, hash, except);
    routing.isLocalOnly = false;
    return isTaken || (hops < hopsMax && group.deliver(message, hash, except));
  }
}

function hasFullQueue(route: Route): boolean {
  for (const { receiver } of route.subscriptions)
    if (receiver === fullQueue || (isNeededPart(receiver, route) && receiver.isFull)) return true;
  return false;
}

function staysHere(topic: string): boolean {
  return isHomesOwn(topic) && !isBridgeState(topic);
}
