/**
 * Models one connection: tracks the client's requests and their answers, and checks that the broker
 * sends nothing that MQTT forbids at that moment.
 */
import {
  type AcknowledgementPacket,
  type ConnackPacket,
  type ConnectPacket,
  type Packet,
  PacketType,
  type PublishPacket,
  type SubackPacket,
  type SubscribePacket,
  type UnsubackPacket,
  type UnsubscribePacket,
} from '@godwit/protocol';
import type { EdgeObserver } from './edge-observer.ts';
import { type Ledger, nameOf } from './ledger.ts';
import { OutboundCheck } from './outbound-check.ts';
import { never, type Published, type RetainedWrite } from './published.ts';
import type { SessionModel } from './session-model.ts';
import { type Request, SubscriptionModel } from './subscription-model.ts';

/** Packet type names, indexed by type number. */
const packetTypeNames = ['', ...Object.keys(PacketType)];

/** Events that a connection reports to the overall model. */
export interface ConnectionModelEvents {
  /** CONNACK goes out. @returns the session that is the client's from now on */
  accepted(connection: ConnectionModel, connack: ConnackPacket): SessionModel;
  /**
   * The broker acknowledged a message.
   *
   * @param isAgain whether an earlier connection may already have delivered it to the broker
   * @param keptAt an UNSUBSCRIBE after this event leaves the message owed
   */
  acknowledged(message: Published, isAgain: boolean, keptAt: number): void;
  /** The connection has closed. */
  closed(connection: ConnectionModel): void;
}

interface Inbound {
  readonly message: Published | null;
  readonly write: RetainedWrite | null;
  /** A QoS 2 message that may already have been accepted, in which case this copy has no effect. */
  readonly isAgain: boolean;
  readonly topic: string;
}

export class ConnectionModel implements EdgeObserver {
  /** The broker may read nothing until the will of the client's previous connection is stored. */
  followsWill = false;
  readonly number: number;
  connect: ConnectPacket | null;
  /** Event number and time of the CONNECT. */
  connectAt: number;
  connectMs: number;
  session: SessionModel | null;
  /** The DISCONNECT that the client sent, if any. It is late if it came after a takeover. */
  goodbye: {
    readonly isLate: boolean;
    reasonCode: number;
    expirySeconds: number | undefined;
  } | null;
  isClosed: boolean;
  /** How long the output had been blocked at the close. A DISCONNECT may have waited in it. */
  blockedMs = 0;
  /** Whether the client was once silent for longer than its Keep Alive allows. */
  hasMissedKeepAlive = false;
  /** Event number and time at which another connection took over; infinite until then. */
  outdatedAt: number;
  outdatedMs: number;
  readonly #ledger: Ledger;
  readonly #events: ConnectionModelEvents;
  #outbound: OutboundCheck | null;
  #hasEnded: boolean;
  #heardMs = never;
  readonly #publishes: Map<number, Inbound>;
  readonly #releases: Map<number, number>;
  readonly #subscribes: Map<number, [SubscriptionModel, Request][]>;
  readonly #unsubscribes: Map<number, (SubscriptionModel | undefined)[]>;
  /** Retained QoS 0 messages, which are never acknowledged. */
  readonly #silent: RetainedWrite[];
  /** The client's last retained QoS 0 message has no later PUBLISH whose answer would show it done. */
  #followsSilent = false;
  /** Messages that the broker may not have processed yet, with their arrival times. */
  #unseen: [message: Published, receivedMs: number][];

  constructor(number: number, ledger: Ledger, events: ConnectionModelEvents) {
    this.number = number;
    this.connect = null;
    this.connectAt = 0;
    this.connectMs = 0;
    this.session = null;
    this.goodbye = null;
    this.isClosed = false;
    this.outdatedAt = never;
    this.outdatedMs = never;
    this.#ledger = ledger;
    this.#events = events;
    this.#outbound = null;
    this.#hasEnded = false;
    this.#publishes = new Map();
    this.#releases = new Map();
    this.#subscribes = new Map();
    this.#unsubscribes = new Map();
    this.#silent = [];
    this.#unseen = [];
  }

  /** Packet identifiers of PUBLISHes and requests that were not answered. */
  get unanswered(): number[] {
    return [this.#publishes, this.#subscribes, this.#unsubscribes].flatMap(asked => [
      ...asked.keys(),
    ]);
  }

  /** Whether a newer connection has taken over, so packets on this one may be ignored. */
  get isOutdated(): boolean {
    return this.outdatedAt !== never;
  }

  received(packet: Packet): void {
    this.#ledger.now += 1;
    this.#note('>', packet);
    const silenceMs = this.#ledger.wallMs() - this.#heardMs;
    if (silenceMs >= (this.connect?.keepAlive || never) * 1500) this.hasMissedKeepAlive = true;
    this.#heardMs = this.#ledger.wallMs();
    if (packet.type === PacketType.connect) {
      this.connect = packet;
      this.connectAt = this.#ledger.now;
      this.connectMs = this.#ledger.wallMs();
      return;
    }
    if (this.session === null) return;
    if (packet.type === PacketType.publish) this.#publish(packet);
    else if (packet.type === PacketType.subscribe) this.#subscribe(packet);
    else if (packet.type === PacketType.unsubscribe) this.#unsubscribe(packet);
    else if (packet.type === PacketType.pubrel) {
      this.#releases.set(packet.packetId, (this.#releases.get(packet.packetId) ?? 0) + 1);
    } else if (packet.type === PacketType.disconnect) {
      const { reasonCode, properties } = packet;
      this.goodbye = {
        isLate: this.isOutdated,
        reasonCode,
        expirySeconds: properties?.sessionExpiryInterval,
      };
    } else if (packet.type === PacketType.puback)
      this.#outbound!.answered('puback', packet, this.#mayHoldAnswers);
    else if (packet.type === PacketType.pubrec)
      this.#outbound!.answered('pubrec', packet, this.#mayHoldAnswers);
    else if (packet.type === PacketType.pubcomp)
      this.#outbound!.answered('pubcomp', packet, this.#mayHoldAnswers);
  }

  sent(packet: Packet, size: number, heldMs: number): void {
    this.#ledger.now += 1;
    this.#note('<', packet);
    const name = this.connect?.clientId ?? 'a stranger';
    if (this.#hasEnded) this.#ledger.fail(`${name}: packet type ${packet.type} after the last`);
    if (size > (this.connect?.properties?.maximumPacketSize ?? never)) {
      this.#ledger.fail(`${name}: ${size} bytes are above Maximum Packet Size`);
    }
    if (packet.type === PacketType.connack) this.#connack(packet);
    else if (this.#outbound === null) {
      this.#ledger.fail(`${name}: packet type ${packet.type} before CONNACK`);
    } else if (!this.isOutdated || !this.#isLate(packet, heldMs)) {
      this.#sent(packet, this.#outbound, heldMs);
    }
  }

  garbled(isSent: boolean, reason: string): void {
    if (isSent) this.#ledger.fail(`${this.connect?.clientId}: what went out is no MQTT: ${reason}`);
  }

  closed(blockedMs: number): void {
    this.blockedMs = blockedMs;
    this.#ledger.now += 1;
    this.isClosed = true;
    this.#ledger.note(`  ${this.connect?.clientId} ${this.number} closed`);
    this.#ledger.transit.after(() => {
      for (const write of this.#silent) write.overAt = Math.min(write.overAt, this.#ledger.now);
      for (const { write } of this.#publishes.values()) {
        if (write !== null) write.overAt = Math.min(write.overAt, this.#ledger.now);
      }
    });
    this.#events.closed(this);
  }

  #note(way: string, packet: Packet): void {
    const id = 'packetId' in packet ? packet.packetId : '';
    // The message of a CONNECT is its will.
    const message = packet.type === PacketType.connect ? packet.will : packet;
    const name = message !== undefined && 'payload' in message ? nameOf(message.payload) : '';
    const who = `${this.connect?.clientId} ${this.number}`;
    this.#ledger.note(`  ${who} ${way} ${packetTypeNames[packet.type]} ${id} ${name}`);
  }

  /** Whether new input may have to wait until the broker has answered an earlier packet. */
  get #mayBeHeld(): boolean {
    if (this.followsWill || this.#subscribes.size > 0 || this.#unsubscribes.size > 0) return true;
    const mayWait = this.connect!.protocolVersion < 5 || this.#ledger.transit.hasHops;
    return mayWait && this.#publishes.size > 0;
  }

  /** While shares move, a retained QoS 0 message waits too, and so do the acknowledgements behind it. */
  get #mayHoldAnswers(): boolean {
    return this.#mayBeHeld || (this.#ledger.transit.hasHops && this.#followsSilent);
  }

  /**
   * A packet seen after a session takeover was sent earlier and delayed by the network.
   *
   * @returns whether the session has moved on without this connection
   */
  #isLate(packet: Packet, heldMs: number): boolean {
    if (packet.type === PacketType.disconnect) return false;
    const { clientId } = this.connect!;
    const message = packet.type === PacketType.publish ? this.#ledger.find(packet) : null;
    const isNew = message !== null && message.firstIn > this.outdatedAt;
    if (isNew || this.#ledger.wallMs() - heldMs > this.outdatedMs) {
      this.#ledger.fail(`${clientId}: packet type ${packet.type} after its session was taken over`);
    }
    return packet.type === PacketType.publish || packet.type === PacketType.pubrel;
  }

  #sent(packet: Packet, outbound: OutboundCheck, heldMs: number): void {
    switch (packet.type) {
      case PacketType.publish:
        outbound.published(packet, heldMs);
        break;
      case PacketType.pubrel:
        outbound.released(packet);
        break;
      case PacketType.puback:
      case PacketType.pubrec:
        this.#answered(packet);
        break;
      case PacketType.pubcomp:
        this.#completed(packet.packetId);
        break;
      case PacketType.suback:
        this.#granted(packet);
        break;
      case PacketType.unsuback:
        this.#left(packet);
        break;
      case PacketType.disconnect:
        this.#hasEnded = true;
    }
    if (packet.type !== PacketType.publish && packet.type !== PacketType.pubrel)
      this.followsWill = false;
    if (this.#unseen.length > 0 && !this.#mayBeHeld) this.#seen();
  }

  /** Records that the broker has processed all input so far. */
  #seen(): void {
    const nowMs = this.#ledger.wallMs();
    for (const [message, receivedMs] of this.#unseen) message.unseenMs = nowMs - receivedMs;
    this.#unseen = [];
  }

  #connack(packet: ConnackPacket): void {
    const { connect } = this;
    if (connect === null || this.#outbound !== null) {
      this.#ledger.fail('CONNACK out of place');
      return;
    }
    if (packet.reasonCode !== 0) {
      this.#hasEnded = true;
      return;
    }
    this.session = this.#events.accepted(this, packet);
    this.#outbound = new OutboundCheck(this.#ledger, this.session, {
      connection: this.number,
      version: connect.protocolVersion,
      receiveMaximum: connect.properties?.receiveMaximum ?? 65_535,
      openedAt: this.#ledger.now,
      isResumed: this.session.startedAt !== this.#ledger.now,
    });
  }

  #publish(packet: PublishPacket): void {
    const { clientId } = this.connect!;
    const ledger = this.#ledger;
    const { topic, qos, retain, packetId, properties } = packet;
    let message: Published | null = null;
    if (packet.payload.length > 0) {
      message = ledger.enter(packet, clientId, properties?.messageExpiryInterval, false);
      message.origins.add(this.session!);
      if (this.#mayBeHeld) {
        message.unseenMs = never;
        this.#unseen.push([message, ledger.wallMs()]);
      }
    }
    const write = retain ? ledger.retained.add(topic, message, ledger.now) : null;
    this.#followsSilent = qos === 0 && (retain || this.#followsSilent);
    if (qos > 0) {
      this.#publishes.set(packetId, { message, write, isAgain: qos === 2 && packet.dup, topic });
    } else if (write !== null) this.#silent.push(write);
  }

  #answered({ packetId, reasonCode }: AcknowledgementPacket): void {
    const inbound = this.#publishes.get(packetId);
    if (inbound === undefined) {
      this.#ledger.fail(`${this.connect!.clientId}: PUBLISH ${packetId} answered twice or unasked`);
      return;
    }
    this.#publishes.delete(packetId);
    const { message, write, isAgain, topic } = inbound;
    const { now, retained } = this.#ledger;
    if (reasonCode >= 0x80) {
      if (write !== null) retained.remove(topic, write);
      return;
    }
    if (write !== null) {
      write.overAt = now;
      if (!isAgain) write.sureAt = now;
      else if (message !== null) retained.confirm(message, now);
    }
    if (message === null) return;
    const { lastIn } = message;
    this.#ledger.transit.after(wasQuiet => {
      if (message.lastIn === lastIn) message.doneAt = this.#ledger.now;
      // An UNSUBSCRIBE waits for the messages between homes, but not for a home that is down.
      this.#events.acknowledged(message, isAgain || this.#ledger.now > now, wasQuiet ? now : never);
    });
  }

  #completed(packetId: number): void {
    const asked = this.#releases.get(packetId) ?? 0;
    if (asked === 0) this.#ledger.fail(`${this.connect!.clientId}: PUBCOMP ${packetId} unasked`);
    this.#releases.set(packetId, asked - 1);
  }

  #subscribe({ packetId, subscriptions, properties }: SubscribePacket): void {
    const session = this.session!;
    const identifier = properties?.subscriptionIdentifiers?.[0] ?? 0;
    const asked = subscriptions.map(({ filter, ...options }): [SubscriptionModel, Request] => {
      const from = this.#ledger.now;
      const request: Request = { ...options, identifier, from, grantedAt: never };
      let subscription = session.current(filter);
      if (subscription === undefined) {
        subscription = new SubscriptionModel(filter, request);
        session.subscriptions.push(subscription);
      } else subscription.requests.push(request);
      return [subscription, request];
    });
    this.#subscribes.set(packetId, asked);
  }

  #granted({ packetId, reasonCodes }: SubackPacket): void {
    const asked = this.#subscribes.get(packetId);
    if (asked?.length !== reasonCodes.length) {
      this.#ledger.fail(`${this.connect!.clientId}: SUBACK ${packetId} unasked`);
      return;
    }
    this.#subscribes.delete(packetId);
    for (const [i, [subscription, request]] of asked.entries()) {
      this.#ledger.transit.after(() => (request.isFed = true));
      if (reasonCodes[i] < 0x80) request.grantedAt = this.#ledger.now;
      else subscription.leavingAt = Math.min(subscription.leavingAt, this.#ledger.now);
    }
  }

  #unsubscribe({ packetId, filters }: UnsubscribePacket): void {
    const left = filters.map(filter => {
      const subscription = this.session!.current(filter);
      if (subscription?.isShared) this.#ledger.reassignments += 1;
      if (subscription === undefined) return undefined;
      subscription.leavingAt = this.#ledger.now;
      subscription.isUnsubscribed = true;
      return subscription;
    });
    this.#unsubscribes.set(packetId, left);
  }

  #left({ packetId }: UnsubackPacket): void {
    const left = this.#unsubscribes.get(packetId);
    if (left === undefined) this.#ledger.fail(`${this.connect!.clientId}: UNSUBACK unasked`);
    this.#unsubscribes.delete(packetId);
    for (const subscription of left ?? []) {
      if (subscription !== undefined) subscription.goneAt = this.#ledger.now;
    }
  }
}
