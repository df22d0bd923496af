/**
 * Forwards a run of adjacent PUBLISH packets as one range of bytes.
 *
 * Invariants: a run is packets of one connection that lie side by side in one buffer, all with the
 * same QoS, without DUP, RETAIN and Topic Alias, on one route that is up to date, whose receivers
 * take them as they come (no group, no identifiers, no No Local, nothing to be stored), and all
 * allowed to the client and within what it may send. So each of them would have been forwarded byte
 * for byte as it is, but for the packet identifier, to a receiver that
 * - is connected with the same version, takes packets of that size and no Topic Alias,
 * - asks nobody about topics, and has subscribed with no lower QoS,
 * - has room for all of them, in its outbox and in its window, nothing that waits, and a session that
 *   ends with its connection, so that nothing is kept to be sent again.
 *
 * The others get them one by one, each in full before the next. The publisher's acknowledgements
 * follow the run, unless it is among the receivers: then each has its place after its message. A run
 * ends before anything else of its connection is handled and before its buffer is used again.
 */
import { copyBytes, FrameReader, PacketType, PublishView, ReasonCode } from '@godwit/protocol';
import type { Connection } from '../connection/connection.ts';
import type { Context } from '../context.ts';
import { KeepRoom } from '../message/keep-room.ts';
import { Message } from '../message/message.ts';
import { PublishRun, runPacketsMax } from '../message/publish-run.ts';
import { SharedBlock } from '../message/shared-block.ts';
import { largeSlabBytes } from '../output/slab-pool.ts';
import type { Route } from '../routing/route.ts';
import type { Subscription } from '../routing/subscription.ts';
import type { Session } from '../session/session.ts';

/** A run of at least this size to this many receivers is copied once and shared by all. */
const sharedRunBytes = 2048;
const sharedReceivers = 4;

export class FastLane {
  readonly #context: Context;
  readonly #run: PublishRun;
  /** Packet identifiers of the run for one receiver. */
  readonly #ids: Uint16Array;
  /** Receivers that need the packets one by one. */
  readonly #others: Subscription[];
  readonly #reader: FrameReader;
  readonly #view: PublishView;
  readonly #message: Message;
  /** For what is kept of the packets that are sent one by one. */
  readonly #room: KeepRoom;

  constructor(context: Context) {
    this.#context = context;
    this.#run = new PublishRun();
    this.#ids = new Uint16Array(runPacketsMax);
    this.#others = [];
    this.#reader = new FrameReader(largeSlabBytes);
    this.#view = new PublishView();
    this.#room = new KeepRoom();
    this.#message = new Message('live', this.#room);
  }

  /**
   * Adds the packet on which the connection's reader stands and `view` looks, which must fit the
   * invariants.
   */
  add(connection: Connection, route: Route, view: PublishView): void {
    if (this.#run.extend(connection, route, view)) return;
    this.flush();
    this.#run.begin(connection, route, view);
  }

  /** Forwards the run, if there is one. */
  flush(): void {
    const run = this.#run;
    const from = run.connection;
    if (from === null) return;
    const { metrics, received, load } = this.#context;
    metrics.messagesReceived += run.count;
    received.add(from.version, run.qos, run.count, run.payloadBytes);
    if (run.qos === 0 && load.isOverloaded) metrics.messagesDroppedOverload += run.count;
    else this.#forward(run, from, run.route!);
    run.clear();
  }

  #forward(run: PublishRun, from: Connection, { subscriptions }: Route): void {
    const { count, qos } = run;
    const others = this.#others;
    if (subscriptions.length === 0) this.#context.metrics.messagesUnrouted += count;
    const isShared =
      qos === 0 && subscriptions.length >= sharedReceivers && run.size >= sharedRunBytes;
    const block = isShared
      ? new SharedBlock(new Uint8Array(run.bytes.subarray(run.start, run.end)))
      : null;
    let isEcho = false;
    for (let i = 0; i < subscriptions.length; i += 1) {
      const subscription = subscriptions[i];
      const { session } = subscription;
      const receiver = session.connection;
      if (qos > 0 && receiver === from) isEcho = true;
      const isTaken =
        qos === 0
          ? receiver === null
            ? !session.durable?.reader
            : this.#sendPlain(run, from, receiver, block)
          : receiver !== from &&
            subscription.qos >= qos &&
            this.#sendNumbered(run, from, session, receiver);
      if (!isTaken) others.push(subscription);
    }
    if (others.length > 0) this.#sendOneByOne(run, from, isEcho);
    if (qos > 0 && !isEcho) acknowledge(run, from, subscriptions.length > 0);
  }

  /** QoS 0. @returns false when the receiver needs the packets one by one */
  #sendPlain(
    run: PublishRun,
    from: Connection,
    receiver: Connection,
    block: SharedBlock | null,
  ): boolean {
    if (!takesAsTheyAre(receiver, from, run.largest)) return false;
    const { outbox } = receiver;
    const { metrics, sent } = this.#context;
    if (outbox.isFull) {
      metrics.messagesDroppedSlowClient += run.count;
      return true;
    }
    if (!outbox.hasRoomFor(run.size)) return false;
    if (block === null) outbox.append(run.bytes, run.start, run.end);
    else outbox.appendShared(block);
    metrics.messagesSent += run.count;
    sent.add(receiver.version, 0, run.count, run.payloadBytes);
    return true;
  }

  /** QoS 1 and 2. @returns false when the receiver needs the packets one by one */
  #sendNumbered(
    run: PublishRun,
    from: Connection,
    session: Session,
    receiver: Connection | null,
  ): boolean {
    const { count, start, end, idsAt } = run;
    if (receiver === null || !takesAsTheyAre(receiver, from, run.largest)) return false;
    const { outbox } = receiver;
    if (session.expirySeconds !== 0 || session.room < count) return false;
    if (!outbox.hasRoomFor(end - start)) return false;
    const ids = this.#ids;
    session.outbound.sendAll(run.qos as 1 | 2, count, ids);
    const at = outbox.claim(end - start);
    const into = outbox.bytes;
    copyBytes(run.bytes, start, end, into, at);
    const shift = at - start;
    for (let i = 0; i < count; i += 1) {
      const id = ids[i];
      const idAt = idsAt[i] + shift;
      into[idAt] = id >> 8;
      into[idAt + 1] = id;
    }
    const { metrics, sent } = this.#context;
    metrics.messagesSent += count;
    sent.add(receiver.version, run.qos, count, run.payloadBytes);
    return true;
  }

  /** For all who cannot take the run as it is: each packet is encoded once for all of them. */
  #sendOneByOne(run: PublishRun, from: Connection, isEcho: boolean): void {
    const reader = this.#reader;
    const view = this.#view;
    const message = this.#message;
    const others = this.#others;
    const room = this.#room;
    const { topic } = run.route!;
    reader.maximumPacketSize = run.largest;
    reader.push(run.bytes.subarray(run.start, run.end));
    while (reader.next()) {
      view.read(reader.bytes, reader.header, reader.bodyStart, reader.end, from.version);
      message.setView(view, topic, from.client.clientId, reader.start, from.withProperties);
      if (view.messageExpiryAt >= 0) message.startExpiry(this.#context.clock.wallMs());
      room.left = run.size - reader.start;
      for (const subscription of others) subscription.session.offer(message, subscription);
      if (isEcho) from.acknowledge(answerTo(run), view.packetId, ReasonCode.success);
    }
    others.length = 0;
    room.close();
  }
}

/** Whether a receiver, whatever it has to take yet, gets packets of `from` as they are. */
function takesAsTheyAre(receiver: Connection, from: Connection, largest: number): boolean {
  return (
    receiver.withProperties === from.withProperties &&
    receiver.outboundAliases === null &&
    receiver.session?.receives === null &&
    largest <= receiver.peerPacketBytesMax
  );
}

function answerTo({ qos }: PublishRun): typeof PacketType.puback | typeof PacketType.pubrec {
  return qos === 1 ? PacketType.puback : PacketType.pubrec;
}

function acknowledge(run: PublishRun, from: Connection, isWanted: boolean): void {
  const { bytes, count, idsAt } = run;
  const type = answerTo(run);
  const reasonCode = isWanted ? ReasonCode.success : ReasonCode.noMatchingSubscribers;
  for (let i = 0; i < count; i += 1) {
    const at = idsAt[i];
    from.acknowledge(type, (bytes[at] << 8) | bytes[at + 1], reasonCode);
  }
}
