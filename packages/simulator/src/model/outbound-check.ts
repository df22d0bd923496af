/**
 * Checks each PUBLISH and PUBREL that the broker sends on one connection: the receiver, the time,
 * the order and the number of copies.
 */
import type { AcknowledgementPacket, PublishPacket } from '@godwit/protocol';
import type { Ledger } from './ledger.ts';
import { never, type Published } from './published.ts';
import type { Flight, SessionModel } from './session-model.ts';
import type { Entitlement } from './subscription-model.ts';

/** The parameters of the connection. */
export interface Terms {
  /** Number of the connection. */
  readonly connection: number;
  readonly version: 3 | 4 | 5;
  readonly receiveMaximum: number;
  /** Event number of the CONNACK. */
  readonly openedAt: number;
  readonly isResumed: boolean;
}

/** Homes cannot measure the usual latency of a link, so it does not count towards expiry. */
const latencyMs = 200;

export class OutboundCheck {
  readonly #ledger: Ledger;
  readonly #session: SessionModel;
  readonly #terms: Terms;
  /** PUBLISHes that count against Receive Maximum, by packet identifier. */
  readonly #unanswered: Set<number>;

  constructor(ledger: Ledger, session: SessionModel, terms: Terms) {
    this.#ledger = ledger;
    this.#session = session;
    this.#terms = terms;
    this.#unanswered = new Set();
  }

  /**
   * PUBLISH goes out.
   * @param heldMs how long it may have waited for the network
   */
  published(packet: PublishPacket, heldMs: number): void {
    const message = this.#ledger.find(packet);
    if (message === null && packet.payload.length > 0) this.#fail(packet, 'nobody has sent that');
    const isBegun = packet.qos === 0 || this.#trackInflight(packet, message);
    if (message === null || !isBegun) return;
    this.#entitled(packet, message, heldMs);
  }

  /** PUBREL goes out. */
  released({ packetId, reasonCode }: AcknowledgementPacket): void {
    const flight = this.#session.flights.get(packetId);
    // The answer to a PUBREC that the broker knows nothing of.
    if (reasonCode >= 0x80) return;
    if (flight === undefined || flight.qos !== 2 || !flight.isReceived) {
      if (!this.#session.isVague && this.#terms.version === 5) {
        this.#ledger.fail(`PUBREL ${packetId} to ${this.#session.clientId} without PUBREC`);
      }
      return;
    }
    flight.isReleased = true;
  }

  /**
   * Records a PUBACK, PUBREC or PUBCOMP from the client.
   *
   * @param isHeld whether the broker may delay processing it behind other work
   */
  answered(
    kind: 'puback' | 'pubrec' | 'pubcomp',
    { packetId, reasonCode }: AcknowledgementPacket,
    isHeld: boolean,
  ): void {
    const flight = this.#session.flights.get(packetId);
    if (kind !== 'pubrec' || reasonCode >= 0x80) this.#unanswered.delete(packetId);
    if (flight === undefined) return;
    flight.crashes = this.#ledger.crashes;
    if (kind === 'pubcomp') flight.isOver = true;
    else {
      flight.isReceived = true;
      flight.isHeld = isHeld;
      if (kind === 'puback' || reasonCode >= 0x80) flight.isOver = true;
      if (flight.message !== null) {
        this.#session.got.add(flight.message.name);
        this.#session.due.delete(flight.message);
      }
    }
  }

  /**
   * Records a PUBLISH as in flight.
   * @returns false if it is a retransmission
   */
  #trackInflight(packet: PublishPacket, message: Published | null): boolean {
    const { packetId, qos, dup } = packet;
    const { connection, receiveMaximum } = this.#terms;
    if (this.#unanswered.has(packetId)) this.#fail(packet, 'its packet identifier is in use');
    this.#unanswered.add(packetId);
    if (this.#unanswered.size > receiveMaximum) this.#fail(packet, 'above Receive Maximum');
    const { flights } = this.#session;
    const before = flights.get(packetId);
    const isAgain = before !== undefined && this.#isAgain(packet, message, before);
    flights.set(packetId, {
      message,
      qos: qos as 1 | 2,
      connection,
      isReceived: false,
      isHeld: false,
      isReleased: false,
      isOver: false,
      crashes: this.#ledger.crashes,
    });
    if (!isAgain && dup && !this.#session.isVague) {
      // An earlier connection may have been cut with the first copy still in the broker.
      const mayHaveGone = message === null || message.firstIn < this.#terms.openedAt;
      if (!this.#terms.isResumed || !mayHaveGone)
        this.#fail(packet, 'DUP on what was not sent yet');
    }
    return !isAgain;
  }

  /** Whether the packet retransmits the earlier one with the same identifier. */
  #isAgain(packet: PublishPacket, message: Published | null, before: Flight): boolean {
    const isSame = before.message === message && before.qos === packet.qos;
    const hasCrashed = before.crashes !== this.#ledger.crashes;
    if (this.#session.isVague) return isSame;
    const mayBeUnsaved = hasCrashed && before.qos === 1 && this.#ledger.autosaveMs > 0;
    if (!before.isOver && !isSame && !before.isReceived && !mayBeUnsaved) {
      this.#fail(packet, `${before.message?.name} is in flight with that packet identifier`);
    }
    if (!isSame) return false;
    if (before.isReleased) this.#fail(packet, 'it was released already');
    else if (before.isReceived && !before.isHeld && !hasCrashed)
      this.#fail(packet, 'it was acknowledged already');
    else if (!packet.dup && !hasCrashed) this.#fail(packet, 'it was sent before, without DUP now');
    return true;
  }

  /** Checks a message that is sent for the first time, or again with a new identifier. */
  #entitled(packet: PublishPacket, message: Published, heldMs: number): void {
    const { retain, qos } = packet;
    const session = this.#session;
    const ledger = this.#ledger;
    const wanted = session.entitlement(message);
    const { shares } = wanted;
    const feeds = message.retain
      ? session.feeds(message).filter(({ from }) => ledger.mayBeRetained(message, from))
      : [];
    const lives = wanted.copies + shares;
    const isFirst = !session.hasBegun(message);
    const count = session.begin(message, qos, ledger.crashes);
    if (session.isVague) return;
    const fills = session.fills.get(message.name) ?? 0;
    if (retain && qos > 0 && this.#mayFillGap(message)) {
      if (!isFirst) session.fills.set(message.name, fills + 1);
      return;
    }
    const repeats = this.#repeatsOf(message, qos);
    if (lives + repeats === 0 && (feeds.length === 0 || !retain))
      this.#fail(packet, 'not subscribed');
    if (message.isOff) this.#fail(packet, 'a will that is off');
    const copies = qos === 2 ? message.origins.size : message.copies;
    // A feed that waits for another home outlasts its sent entries, so a crash repeats them.
    const fed = feeds.reduce((sum, { restarts = 0 }) => sum + 1 + ledger.imports + restarts, 0);
    const allowed =
      lives * copies + fed + fills + repeats + (shares > 0 ? ledger.reassignments : 0);
    if (count > allowed) this.#fail(packet, `sent ${count} times, ${allowed} allowed`);
    if (isFirst && !packet.dup) this.#inTime(packet, message, heldMs);
    // Even the first copy may be a repeat, if the subscription could have missed the live one.
    if (retain || feeds.length > 0 || (repeats > 0 && (!isFirst || !wanted.isSure))) return;
    this.#asWanted(packet, wanted);
    // A copy that its publisher has sent again may be the first that is for this session.
    const isOrdered = isFirst && shares === 0 && !message.isWill && message.copies === 1;
    // Given up as too large for an earlier connection, which a crash may have forgotten.
    const mayBeLate = message.sizeMax > session.sizeLeast && ledger.crashes > 0;
    if (!mayBeLate && isOrdered && !session.isInOrder(message, qos)) {
      this.#fail(packet, 'out of order');
    }
  }

  /** Whether a session that may have missed messages can get this one as a retained value. */
  #mayFillGap(message: Published): boolean {
    const ledger = this.#ledger;
    return (
      ledger.hasGaps &&
      message.retain &&
      !message.isOff &&
      this.#session.subscriptions.some(
        one =>
          !one.isShared && one.matches(message.topic) && ledger.mayBeRetained(message, one.from),
      )
    );
  }

  /** A home may repeat the retained value after each other write to its topic, but not with QoS 2. */
  #repeatsOf(message: Published, qos: number): number {
    const ledger = this.#ledger;
    if (!ledger.transit.hasHops || !message.retain || qos === 2) return 0;
    const matching = this.#session.subscriptions.filter(
      one =>
        !one.isShared &&
        one.matches(message.topic) &&
        one.goneAt > message.firstIn &&
        ledger.mayBeRetained(message, one.from),
    );
    return matching.length * Math.max(0, ledger.retained.count(message.topic) - 1);
  }

  /** One copy for each identifier, with that of each subscription, and the highest QoS of them. */
  #asWanted(packet: PublishPacket, { own, qosLowest, qosMax }: Entitlement): void {
    const { qos, properties } = packet;
    const identifiers = properties?.subscriptionIdentifiers ?? [];
    // Subscription Identifiers do not exist before 5.0.
    const isTold = this.#terms.version === 5;
    const copy = isTold
      ? own?.find(one => one.identifiers.join() === identifiers.join())
      : own?.find(() => own.length === 1);
    if (isTold && own !== null && copy === undefined) {
      this.#fail(packet, `Subscription Identifiers ${identifiers}`);
    }
    const [least, most] = copy ? [copy.qosMin, copy.qosMax] : [qosLowest, qosMax];
    if (qos < least || qos > most) this.#fail(packet, `QoS is ${qos}, not ${least} to ${most}`);
  }

  #inTime(packet: PublishPacket, message: Published, heldMs: number): void {
    const { expiresAtMs, copies, unseenMs } = message;
    // Each copy has its own expiry time.
    if (expiresAtMs === 0 || copies > 1) return;
    const leftMs = expiresAtMs - this.#ledger.wallMs();
    const waitedMs = heldMs + unseenMs + (this.#ledger.transit.hasHops ? latencyMs : 0);
    if (leftMs + waitedMs <= 0) this.#fail(packet, `expired ${-leftMs} ms ago`);
    if (this.#terms.version !== 5) return;
    const toldMs = (packet.properties?.messageExpiryInterval ?? never) * 1000;
    if (Math.abs(toldMs - leftMs) > 1000 + waitedMs) {
      this.#fail(packet, `says that it has ${toldMs} ms left, has ${leftMs}`);
    }
  }

  #fail({ packetId, qos, dup, topic, retain, payload }: PublishPacket, why: string): void {
    const [name] = new TextDecoder().decode(payload).split(' ');
    const what = `${name} on ${topic}, QoS ${qos}, id ${packetId}, dup ${dup}, retain ${retain}`;
    this.#ledger.fail(`PUBLISH ${what} to ${this.#session.clientId}: ${why}`);
  }
}
