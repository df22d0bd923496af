/**
 * The session's log of published messages, in order: those in flight, then those not sent yet. A
 * message gets its packet identifier when it is sent, and leaves when its exchange is over; a
 * connection that breaks is no reason to leave.
 */
import {
  type AcknowledgementPacket,
  packetIdentifierNotFound,
  protocolViolation,
} from '@godwit/protocol/client';
import * as packetType from '@godwit/protocol/packet-types';
import type { PublishResult } from '../call-options.ts';
import { type ErrorCode, MqttError, PublishError } from '../errors.ts';
import { Publication, success } from '../journal/publication.ts';
import * as limits from '../limits.ts';
import { Line } from '../line.ts';
import { type PublishWriter, publishWriter } from './publish-writer.ts';
import type { Session } from './session.ts';

/** A message failed whose `publish` had resolved, or was made before the process started. */
export type OnUndelivered = (publication: Publication, error: PublishError) => void;

/** DISCONNECT reasons: server busy, shutting down, session taken over, use another, moved. */
const unrelatedReasons: readonly unknown[] = [0x89, 0x8b, 0x8e, 0x9c, 0x9d];
const never = Number.POSITIVE_INFINITY;

export class Outbound {
  /** Messages of QoS 0 that were published offline, and not sent for that. */
  dropped = 0;
  /** Bytes of topics and payloads of all messages in the log. */
  bytes = 0;
  readonly #session: Session;
  readonly #onUndelivered: OnUndelivered;
  /** Messages in the log. */
  #size = 0;
  /** Its unsent end. */
  readonly #queue: Line<Publication> = new Line();

  /** Those that wait for room in the log. */
  readonly #waiting: Line<Publication> = new Line();
  #isAdmitting = false;
  /** Those of QoS 0 that the transport has not taken over. */
  readonly #leaving: Line<Publication> = new Line();
  /** Those in flight from an earlier connection that are to be sent again. */
  readonly #owed: Line<Publication> = new Line();
  /** Those that take a place in the server's window. */
  readonly #placed: Line<Publication> = new Line();
  /** Undefined as long as nothing may be sent. */
  #write: PublishWriter | undefined;
  #onIdle: (() => void) | undefined;
  /** The oldest message in flight when the last connection was lost. */
  #suspect: Publication | undefined;
  /** Connections lost in a row with `#suspect` as the oldest message in flight. */
  #tries = 0;
  /** How many more messages are sent one at a time. */
  #isolated = 0;

  constructor(session: Session, onUndelivered: OnUndelivered) {
    this.#session = session;
    this.#onUndelivered = onUndelivered;
  }

  /** Messages not sent yet. */
  get queued(): number {
    return this.#queue.size + this.#waiting.size;
  }

  /** Messages of QoS 1 and 2 sent and not acknowledged. */
  get inFlight(): number {
    return this.#size - this.#queue.size - this.#leaving.size;
  }

  /**
   * Takes a message into the log and sends it when it may be sent.
   * @throws PublishError when the log is full, or it is of QoS 0 and there is no connection
   */
  add(publication: Publication): void {
    const { whenFull, qos0Offline = 'queue' } = this.#session.settings;
    if (publication.packet.qos === 0 && !this.#session.connection && qos0Offline !== 'queue') {
      if (qos0Offline === 'reject') throw new PublishError('offline', 'no');
      this.dropped += 1;
      publication.answer();
      return;
    }
    while (whenFull === 'drop-oldest' && this.#queue.size > 0 && !this.#hasRoom(publication)) {
      const oldest = this.#queue.peek()!;
      this.#settle(oldest, failed('dropped', oldest));
    }
    if (this.#waiting.size === 0 && this.#hasRoom(publication)) this.#enter(publication);
    else if (whenFull === 'wait' && this.#waiting.size < limits.waitingMax) {
      this.#move(publication, this.#waiting);
      this.#watch(publication);
    } else throw new PublishError('queue-full', 'no');
  }

  /** What an earlier process left comes before all that was published meanwhile. */
  restore(publications: readonly Publication[]): void {
    const recent = this.#queue.all();
    for (const publication of publications) {
      this.#size += 1;
      this.bytes += publication.size;
      if (publication.wasSent) this.#session.restore(publication);
    }
    this.#queueFirst(publications.filter(({ wasSent }) => !wasSent));
    for (const publication of recent) this.#store(publication);
  }

  /** Takes a message out. @returns false when the server may have it */
  withdraw(publication: Publication): boolean {
    const { line, packet, wasSent } = publication;
    publication.waiter = undefined;
    // what is in flight stays there until the server has answered
    const isHere = line !== this.#leaving && packet.packetId === 0;
    if (isHere) this.#settle(publication);
    return isHere && !wasSent;
  }

  /**
   * The connection stands: what was in flight goes out again, then what is queued, as far as the
   * server's window allows.
   * @param isKept whether the server still knows what was in flight
   */
  up(isKept: boolean): void {
    if (!isKept) this.#startAnew();
    this.#write = publishWriter(
      this.#session,
      this.#session.settings.outbound === 'off' ? 0 : limits.topicAliasesMax,
    );
    for (const publication of this.#sent()) {
      const { received, packet } = publication;
      // [MQTT-4.4.0-1] PUBREL stands for the message, and takes no place in the window
      this.#move(publication, received ? undefined : this.#owed);
      if (received) this.#release(packet.packetId, 0);
    }
    this.#pump();
  }

  /** The connection is gone; messages of QoS 0 that were on their way perhaps with it. */
  detach(error: MqttError): void {
    const oldest = this.#write && this.#placed.peek();
    this.#write = undefined;
    // A silent network or a busy server says nothing about the message.
    const isUnrelated =
      error.code === 'keep-alive-timeout' || unrelatedReasons.includes(error.reasonCode);
    if (oldest && !oldest.received && !isUnrelated) this.#countTry(oldest, error);
    for (const publication of this.#leaving.all()) {
      this.#settle(publication, PublishError.from(error, 'maybe'));
    }
  }

  /**
   * No more is sent. Messages of QoS 0 on their way may still make it; the rest fails here, and
   * what the store has stays there for the next start.
   */
  end(error: MqttError): void {
    this.#write = undefined;
    for (const publication of [...this.#waiting.all(), ...this.#queue.all(), ...this.#sent()]) {
      const { sequence, wasSent, isAnswered } = publication;
      // what the store keeps is sent after the next start
      const isKept = sequence > 0;
      const failure = PublishError.from(error, wasSent || isKept ? 'maybe' : 'no');
      this.#settle(publication, isKept && isAnswered ? undefined : failure);
    }
  }

  /** Calls once, when the log is empty. */
  whenIdle(call: () => void): void {
    this.#onIdle = call;
    this.#admit();
  }

  /** What the server answers to a message of QoS 1 or 2. */
  onAnswer(packet: AcknowledgementPacket): void {
    const { type, packetId, reasonCode } = packet;
    const exchange = this.#session.open.get(packetId);
    const publication = exchange instanceof Publication ? exchange : undefined;
    // one that nothing waits for is let pass, unless the exchange is another one
    const isDue =
      publication?.packet.qos === (type === packetType.puback ? 1 : 2) &&
      (type !== packetType.pubcomp || publication.received);
    if (exchange && !isDue) throw protocolViolation('an answer that is not due');
    // [MQTT-4.3.3-4] a refusal ends the exchange
    if (type === packetType.pubrec && reasonCode < 0x80) {
      if (publication) {
        publication.received = packet;
        this.#session.journal?.received(publication);
        // it came before the message was sent again
        if (publication.line === this.#owed) this.#move(publication);
      }
      this.#release(packetId, publication ? 0 : packetIdentifierNotFound);
    } else if (publication) {
      this.#complete(publication, type === packetType.pubcomp ? publication.received! : packet);
      this.#pump();
    }
  }

  /** Those of QoS 1 and 2 in flight, in the order of sending. */
  #sent(): Publication[] {
    return [...this.#session.open.values()].filter(exchange => exchange instanceof Publication);
  }

  /**
   * Finds and fails a message that makes the server close the connection. The oldest message may
   * only have lost its acknowledgement to a later one, so it fails only after it was sent alone.
   */
  #countTry(oldest: Publication, cause: MqttError): void {
    const { triesMax = limits.triesMax } = this.#session.settings;
    this.#tries = oldest === this.#suspect ? this.#tries + 1 : 1;
    this.#suspect = oldest;
    if (this.#tries >= limits.triesBeforeIsolation) this.#isolated = this.inFlight;
    if (this.#tries < triesMax) return;
    this.#isolated = 0;
    this.#suspect = undefined;
    const detail = `${oldest.packet.topic} closed the connection ${triesMax} times`;
    const error = new MqttError('publish-refused', detail, { reasonCode: cause.reasonCode, cause });
    this.#settle(oldest, PublishError.from(error, 'maybe'));
  }

  #release(packetId: number, reasonCode: number): void {
    this.#session.connection?.send({ type: packetType.pubrel, packetId, reasonCode });
  }

  #hasRoom({ size }: Publication): boolean {
    const { messagesMax = limits.queueMessagesMax, bytesMax = limits.queueBytesMax } =
      this.#session.settings;
    return this.#size < messagesMax && (this.bytes === 0 || this.bytes + size <= bytesMax);
  }

  /** Whether a message of QoS 1 or 2 may be sent now. */
  #hasPlace({ packet }: Publication): boolean {
    const { server, hasRoom, version, settings } = this.#session;
    const { inflightMax = version === 5 ? Number.POSITIVE_INFINITY : limits.inflightMax } =
      settings;
    const placesMax = Math.min(server!.receiveMaximum, inflightMax);
    return this.#placed.size < placesMax && (hasRoom || packet.packetId > 0);
  }

  /** A message is in one line at most. */
  #move(publication: Publication, line?: Line<Publication>): void {
    publication.line?.delete(publication);
    line?.push(publication);
    publication.line = line;
    publication.timer?.cancel();
  }

  /** Gives a message its place in the log, and sends it if it may be sent. */
  #enter(publication: Publication): void {
    this.#size += 1;
    this.bytes += publication.size;
    // QoS 0 needs no slot in the server's window, but it must not overtake earlier messages.
    const isFirst = this.#queue.size + this.#owed.size + this.#isolated === 0;
    if (publication.packet.qos === 0 && this.#write && isFirst) {
      this.#send(publication);
    } else {
      this.#move(publication, this.#queue);
      this.#store(publication);
      this.#pump();
      if (publication.line === this.#queue) this.#watch(publication);
    }
  }

  #queueFirst(publications: readonly Publication[]): void {
    for (const publication of publications) this.#move(publication, this.#queue);
    this.#queue.unshift(publications);
    for (const publication of publications) this.#watch(publication);
  }

  /** Tells the journal of a queued message; one of QoS 0 is stored only while it cannot be sent. */
  #store(publication: Publication): void {
    if (publication.packet.qos === 0 && this.#write) return;
    try {
      this.#session.journal?.add(publication);
    } catch (error) {
      this.#settle(publication, error as PublishError);
    }
  }

  /** The server has forgotten all: what it did not acknowledge are new messages, the first to go. */
  #startAnew(): void {
    const again = this.#sent().filter(publication => {
      const { received, packet, waiter, isAnswered } = publication;
      // it said that it has the message; only the rest of the exchange is lost
      if (received) this.#complete(publication, received);
      else if (!waiter && !isAnswered) this.#settle(publication);
      else {
        this.#session.end(publication);
        packet.dup = false;
        this.#session.journal?.unsent(publication);
      }
      return !publication.isSettled;
    });
    this.#queueFirst(again);
  }

  #pump(): void {
    while (this.#write) {
      // [MQTT-4.4.0-1] what was in flight on an earlier connection goes first
      const next = this.#owed.peek() ?? this.#queue.peek();
      if (!next || (this.#isolated > 0 && this.#placed.size > 0)) return;
      // [MQTT-3.3.4-7] [MQTT-4.9.0-2]
      if (next.packet.qos > 0 && !this.#hasPlace(next)) return;
      this.#send(next);
    }
  }

  /** Sends a message, or rejects it when it cannot be sent at all. */
  #send(publication: Publication): void {
    const { packet, until, wasSent } = publication;
    const { journal } = this.#session;
    const isFirst = packet.packetId === 0;
    this.#move(publication, packet.qos > 0 ? this.#placed : this.#leaving);
    if (isFirst && this.#isExpired(publication)) return;
    // [MQTT-3.3.1-1]
    packet.dup = !isFirst;
    if (isFirst) {
      if (packet.qos > 0) this.#session.begin(publication);
      journal?.sent(publication);
    }
    publication.wasSent = true;
    const onTaken = (taken: boolean): void => {
      if (taken && packet.qos === 0) this.#settle(publication);
      else if (taken) publication.answer();
    };
    try {
      const isTold = packet.qos === 0 || until === 'sent';
      const obstacle = this.#write!(publication, isTold ? onTaken : undefined);
      if (obstacle) throw PublishError.from(obstacle, wasSent ? 'maybe' : 'no');
    } catch (error) {
      this.#settle(publication, error as PublishError);
    }
  }

  #complete(publication: Publication, packet: AcknowledgementPacket): void {
    const { reasonCode, properties: { reasonString, userProperties } = {} } = packet;
    const result = { reasonCode, reasonString, userProperties };
    if (this.#isolated > 0) this.#isolated -= 1;
    const isRefused = reasonCode >= 0x80;
    const error = isRefused ? new PublishError('publish-refused', 'no', result) : undefined;
    this.#settle(publication, error, result);
  }

  /** It is over: leaves the log, where others may come in, and whoever waits for it hears why. */
  #settle(publication: Publication, error?: PublishError, result: PublishResult = success): void {
    const { packet, waiter, size, line, isAnswered, isSettled } = publication;
    if (isSettled) return;
    publication.isSettled = true;
    if (!this.#session.ended) this.#session.journal?.remove(publication);
    if (line !== this.#waiting) {
      this.#size -= 1;
      this.bytes -= size;
    }
    this.#move(publication);
    if (packet.packetId > 0) this.#session.end(publication);
    if (!error) waiter?.resolve(result);
    else if (isAnswered) this.#onUndelivered(publication, error);
    else waiter?.reject(error);
    this.#admit();
  }

  /** Lets in those that wait for room, as far as there is some. */
  #admit(): void {
    if (this.#isAdmitting) return;
    this.#isAdmitting = true;
    for (
      let next = this.#waiting.peek();
      next && this.#hasRoom(next);
      next = this.#waiting.peek()
    ) {
      this.#enter(next);
    }
    this.#isAdmitting = false;
    if (this.#size + this.#waiting.size > 0) return;
    const call = this.#onIdle;
    this.#onIdle = undefined;
    call?.();
  }

  /** Lets a message that waits fail when its lifetime is over. */
  #watch(publication: Publication): void {
    const { expiresAt } = publication;
    if (expiresAt === never || this.#isExpired(publication)) return;
    const { clock } = this.#session;
    const delayMs = Math.ceil(expiresAt - clock.monotonicMs()) + 1;
    publication.timer = clock.after(Math.min(delayMs, limits.timeoutMsMax), () => {
      this.#watch(publication);
    });
  }

  /** Whether a message has waited for too long, and so has failed. */
  #isExpired(publication: Publication): boolean {
    const { expiresAt } = publication;
    const isExpired = expiresAt < never && expiresAt < this.#session.clock.monotonicMs();
    if (isExpired) this.#settle(publication, failed('expired', publication));
    return isExpired;
  }
}

function failed(code: ErrorCode, { wasSent }: Publication): PublishError {
  return new PublishError(code, wasSent ? 'maybe' : 'no');
}
