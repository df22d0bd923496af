/**
 * The ordered log of published messages: first those in flight, then the unsent ones. A message
 * gets its packet identifier when it is sent. It stays across reconnects until its exchange ends.
 *
 *     waiting for room → queued → in the window (QoS 1 and 2) or being written (QoS 0) → settled
 *
 * A reconnect moves the window's messages to `#toResend`, or back to the queue if the session is lost.
 * A refused message that may be tried again is postponed, and later returns to the front of the queue.
 *
 * - A message is in at most one line (`#move`), and is settled once (`#settle`).
 * - Resent messages go before queued ones. Nothing is resent merely because its answer is late.
 * - The window never exceeds the server's Receive Maximum.
 *
 * See docs/internals/client.md and docs/adr/0034-stall-before-loss.md.
 */

import {
  type AcknowledgementPacket,
  packetIdentifierNotFound,
  protocolViolation,
} from '@godwit/protocol/internal/client';
import * as packetType from '@godwit/protocol/internal/packet-types';
import type { PublishResult } from '../call-options.ts';
import type { ClientStats } from '../client.ts';
import { MqttError, PublishError } from '../errors.ts';
import { Publication, success } from '../journal/publication.ts';
import * as limits from '../limits.ts';
import { Line } from '../line.ts';
import { Closings } from './closings.ts';
import type { Link } from './link.ts';
import { Postponed } from './postponed.ts';
import { type PublishWriter, publishWriter } from './publish-writer.ts';
import type { SendWindow, Session } from './session.ts';

export class Outbound {
  readonly #session: Session;
  /** Messages in the log that are not sent yet. */
  readonly #queue: Line<Publication> = new Line();
  /** Messages that wait for room in the log. */
  readonly #waiting: Line<Publication> = new Line();
  /** QoS 0 messages that the transport has not taken yet. */
  readonly #writing: Line<Publication> = new Line();
  /** Messages from an earlier connection that must be resent. */
  readonly #toResend: Line<Publication> = new Line();
  /** Messages that occupy a slot in the server's window. */
  readonly #inWindow: Line<Publication> = new Line();
  /** QoS 2 messages in `#inWindow`. */
  #qos2InWindow = 0;
  /** Bytes of topics and payloads of all messages in the log. */
  #bytes = 0;
  /** Messages in the log. */
  #size = 0;
  #isAdmitting = false;
  /** Writes to the current connection; undefined while nothing may be sent. */
  #write: PublishWriter | undefined;
  /** The outbox of the latest connection. */
  #outbox: Link['outbox'] | undefined;
  /** QoS 0 messages sent since the last message of a higher QoS. */
  #qos0InARow = 0;
  /** The adapter's window for the current connection. */
  #window: SendWindow | undefined;
  #onIdle: (() => void) | undefined;
  /** Whether `#onIdle` also waits for stored messages that the server keeps refusing. */
  #waitsForStuck = false;
  readonly #closings: Closings = new Closings();
  readonly #postponed: Postponed;
  /** How many more messages are sent one at a time. */
  #isolated = 0;

  /** The QoS 2 messages that were in flight when the client ended, as copies without a caller. */
  unfinished: readonly Publication[] = [];

  constructor(session: Session) {
    this.#session = session;
    this.#postponed = new Postponed(session, () => {
      this.#queueFirst(this.#postponed.release());
      this.pump();
    });
  }

  get stats(): Pick<ClientStats, 'queued' | 'queuedBytes' | 'inFlight'> {
    const unsent = this.#queue.size + this.#postponed.line.size;
    return {
      queued: unsent + this.#waiting.size,
      queuedBytes: this.#bytes,
      inFlight: this.#size - unsent - this.#writing.size,
    };
  }

  get nextTurn(): number {
    // Until `up` has run, it is unknown which messages must be resent.
    if (!this.#write) return this.#size > 0 ? 0 : Infinity;
    return (this.#toResend.peek() ?? this.#queue.peek())?.turn ?? Infinity;
  }

  /**
   * Adds a message to the log and sends it as soon as possible.
   * @throws PublishError if the log is full, or `qos0Offline` rejects the message
   */
  add(publication: Publication): void {
    const { whenFull, qos0Offline = 'queue' } = this.#session.settings;
    publication.turn = this.#session.order?.takeTurn() ?? 0;
    if (publication.packet.qos === 0 && !this.#session.connection && qos0Offline !== 'queue') {
      if (qos0Offline === 'reject') throw new PublishError('offline', 'no');
      this.#session.stats.droppedQoS0 += 1;
      publication.answer();
      return;
    }
    while (whenFull === 'drop-oldest' && !this.#hasRoom(publication)) {
      const oldest = this.#postponed.line.peek() ?? this.#queue.peek();
      if (!oldest) break;
      this.#fail(oldest, new MqttError('dropped'));
    }
    if (this.#waiting.size === 0 && this.#hasRoom(publication)) this.#append(publication);
    else if (whenFull === 'wait' && this.#waiting.size < limits.waitingMax) {
      this.#move(publication, this.#waiting);
      this.#watchExpiry(publication);
    } else
      throw PublishError.from(
        new MqttError('queue-full', `${this.#size} messages, ${this.#bytes} bytes`),
        'no',
      );
  }

  /** Puts the messages of an earlier process before those published since the start. */
  restore(publications: readonly Publication[]): void {
    const recent = [...this.#queue];
    for (const publication of publications) {
      this.#size += 1;
      this.#bytes += publication.size;
      if (publication.wasSent) this.#session.begin(publication);
    }
    this.#queueFirst(publications.filter(publication => !publication.wasSent));
    for (const publication of recent) this.#store(publication);
  }

  /** Cancels a message. @returns false if the server may have it */
  withdraw(publication: Publication): boolean {
    publication.waiter = undefined;
    // A message in flight stays until the server answers.
    const isUnsent = publication.line !== this.#writing && publication.packet.packetId === 0;
    if (isUnsent) this.#settle(publication);
    this.#session.order?.advance();
    return isUnsent && !publication.wasSent;
  }

  /**
   * Starts on a new connection: resends the messages in flight, then sends queued ones, as far as
   * the server's window allows.
   * @param isSessionKept whether the server has kept the session
   */
  up(isSessionKept: boolean): void {
    if (!isSessionKept) this.#requeueAsNew();
    this.#write = publishWriter(this.#session);
    this.#outbox = this.#session.connection!.outbox;
    this.#window = this.#session.adapter?.newWindow();
    for (const publication of this.#sent()) {
      if (publication.line === this.#postponed.line) continue;
      // [MQTT-4.4.0-1] PUBREL replaces the message and needs no slot in the window.
      this.#move(publication, publication.received ? undefined : this.#toResend);
      if (publication.received) this.#sendPubrel(publication.packet.packetId, 0);
    }
    this.pump();
  }

  /**
   * Handles a lost connection. QoS 0 messages that were being written may be lost.
   * @param mayBlame false if an unanswered SUBSCRIBE or UNSUBSCRIBE may have caused the loss
   */
  detach(error: MqttError, mayBlame: boolean): void {
    const oldest = this.#write && this.#inWindow.peek();
    this.#write = undefined;
    this.#window?.close();
    if (oldest && !oldest.received && mayBlame) this.#countTry(oldest, error);
    if (this.#writing.size > 0) this.#requeueUnwritten();
    for (const publication of this.#writing) {
      this.#fail(publication, error);
    }
  }

  /**
   * Stops sending. QoS 0 messages that are being written may still arrive. All others fail, but
   * stored ones remain in the store for the next start.
   */
  end(error: MqttError): void {
    this.#write = undefined;
    this.unfinished = this.#sent()
      .filter(({ packet }) => packet.qos === 2)
      .map(publication => publication.copyInFlight());
    const unsent = [...this.#waiting, ...this.#postponed.release(), ...this.#queue];
    for (const publication of [...unsent, ...this.#sent()]) {
      // A stored message is sent after the next start.
      const isStored = publication.sequence > 0;
      const failure = PublishError.from(error, publication.wasSent || isStored ? 'maybe' : 'no');
      this.#settle(publication, isStored && publication.isAnswered ? undefined : failure);
    }
  }

  /**
   * Calls back once, when the log is empty.
   * @param waitsForStuck whether stored messages count although their retry has failed
   */
  whenIdle(call: () => void, waitsForStuck: boolean = false): void {
    this.#waitsForStuck = waitsForStuck;
    this.#onIdle = call;
    this.#admit();
  }

  /** Handles PUBACK, PUBREC and PUBCOMP. */
  onAnswer(packet: AcknowledgementPacket): void {
    const { type, packetId, reasonCode } = packet;
    const exchange = this.#session.open.get(packetId);
    const publication = exchange instanceof Publication ? exchange : undefined;
    // An unknown identifier is tolerated; the wrong packet for a known one is not.
    if (exchange && !(publication && this.#mayAnswer(type, publication))) {
      throw protocolViolation('unexpected acknowledgement');
    }
    // [MQTT-4.3.3-4] A refusal ends the exchange.
    if (type === packetType.pubrec && reasonCode < 0x80) {
      if (publication) {
        publication.received = packet;
        this.#session.journal?.received(publication);
        // PUBREC arrived before the message was resent.
        if (publication.line === this.#toResend) this.#move(publication);
      }
      this.#sendPubrel(packetId, publication ? 0 : packetIdentifierNotFound);
    } else if (publication) {
      this.#window?.onAcknowledged();
      this.#complete(publication, type === packetType.pubcomp ? publication.received! : packet);
      this.pump();
    }
  }

  /** Whether a packet of this type is a valid answer to a message in flight. */
  #mayAnswer(type: number, { packet, received }: Publication): boolean {
    if (packet.qos === 1) return type === packetType.puback;
    // MQTT 3.x cannot announce a maximum QoS, so RabbitMQ takes QoS 2 as QoS 1 and sends PUBACK.
    if (type === packetType.puback) return this.#session.version < 5 && !received;
    return type === packetType.pubrec || !!received;
  }

  /** The QoS 1 and 2 messages in flight, in the order sent. */
  #sent(): Publication[] {
    return [...this.#session.open.values()].filter(exchange => exchange instanceof Publication);
  }

  /**
   * Finds and fails a message that makes the server close the connection. The oldest message may
   * only have lost its acknowledgement to a later one, so it fails only after it was sent alone.
   */
  #countTry(oldest: Publication, cause: MqttError): void {
    const { triesMax = limits.triesMax } = this.#session.settings;
    const tries = this.#closings.count(oldest, cause);
    if (tries >= limits.triesBeforeIsolation) this.#isolated = this.stats.inFlight;
    if (tries < triesMax) return;
    this.#isolated = 0;
    this.#closings.reset();
    if (this.#postpone(oldest, cause)) return;
    const detail = `${oldest.packet.topic} closed the connection ${triesMax} times`;
    const error = new MqttError('publish-refused', detail, { reasonCode: cause.reasonCode, cause });
    this.#fail(oldest, error);
  }

  /** Keeps a refused message for a later try. @returns false if it must fail instead */
  #postpone(publication: Publication, error: MqttError): boolean {
    if (!this.#postponed.admits(publication, error)) return false;
    this.#move(publication, this.#postponed.line);
    // Without an answer, the server may have a QoS 2 message, and knows it by its identifier.
    if (error instanceof PublishError || publication.packet.qos === 1) {
      this.#session.end(publication);
      this.#session.journal?.unsent(publication);
    }
    this.#admit();
    return true;
  }

  #sendPubrel(packetId: number, reasonCode: number): void {
    this.#session.connection?.send({ type: packetType.pubrel, packetId, reasonCode });
  }

  #hasRoom(publication: Publication): boolean {
    const { messagesMax = limits.queueMessagesMax, bytesMax = limits.queueBytesMax } =
      this.#session.settings;
    return (
      this.#size < messagesMax && (this.#bytes === 0 || this.#bytes + publication.size <= bytesMax)
    );
  }

  /** Whether a message of QoS 1 or 2 may be sent now. */
  #hasSlot(publication: Publication): boolean {
    const { settings, server, version, hasRoom } = this.#session;
    const { size } = this.#inWindow;
    if (size >= server!.receiveMaximum || !(hasRoom || publication.packet.packetId > 0))
      return false;
    if (settings.inflightMax !== undefined) return size < settings.inflightMax;
    if (version === 5) return true;
    return this.#window?.hasRoom(size, this.#qos2InWindow) ?? size < limits.inflightMax;
  }

  /** Moves a message to `line`. A message is in at most one line. */
  #move(publication: Publication, line?: Line<Publication>): void {
    if (publication.packet.qos === 2) {
      if (publication.line === this.#inWindow) this.#qos2InWindow -= 1;
      if (line === this.#inWindow) this.#qos2InWindow += 1;
    }
    publication.line?.delete(publication);
    line?.add(publication);
    publication.timer?.cancel();
  }

  /** Appends a message to the log and sends it if possible. */
  #append(publication: Publication): void {
    this.#size += 1;
    this.#bytes += publication.size;
    // QoS 0 needs no slot in the server's window, but it must not overtake earlier messages.
    const isFirst = this.#queue.size + this.#toResend.size + this.#isolated === 0;
    const maySend = this.#write && !this.#session.isTestingRequests;
    if (publication.packet.qos === 0 && maySend && isFirst && this.#requestTurn === Infinity) {
      this.#send(publication);
    } else {
      this.#move(publication, this.#queue);
      this.#store(publication);
      this.pump();
      if (publication.line === this.#queue) this.#watchExpiry(publication);
    }
  }

  #queueFirst(publications: readonly Publication[]): void {
    for (const publication of publications) this.#move(publication, this.#queue);
    this.#queue.unshift(publications);
    for (const publication of publications) this.#watchExpiry(publication);
  }

  /** Stores a queued message. A QoS 0 message is stored only while offline. */
  #store(publication: Publication): void {
    if (publication.packet.qos === 0 && this.#write) return;
    try {
      this.#session.journal?.add(publication);
    } catch (error) {
      this.#settle(publication, error as PublishError);
    }
  }

  /**
   * After a lost connection, queues the QoS 0 messages that never reached the transport. It leaves
   * out those that a resent message would overtake.
   */
  #requeueUnwritten(): void {
    const { ended, adapter, settings } = this.#session;
    if (ended || adapter || (settings.qos0Offline ?? 'queue') !== 'queue') return;
    const count = this.#qos0InARow && Math.min(this.#qos0InARow, this.#outbox!.discard());
    const unwritten = [...this.#writing]
      .slice(this.#writing.size - count)
      .filter(({ waiter, packet }) => waiter && packet.properties?.messageExpiryInterval !== 0);
    for (const publication of unwritten) publication.wasSent = false;
    this.#queueFirst(unwritten);
  }

  /** After a lost session, queues the unacknowledged messages first, as new ones. */
  #requeueAsNew(): void {
    const again = this.#sent().filter(publication => {
      // PUBREC has confirmed the message; only the rest of the exchange is lost.
      if (publication.received) this.#complete(publication, publication.received);
      else if (!publication.waiter && !publication.isAnswered) this.#settle(publication);
      else {
        this.#session.end(publication);
        this.#session.journal?.unsent(publication);
      }
      return !publication.isSettled;
    });
    this.#queueFirst(again);
  }

  /** The turn of the first SUBSCRIBE or UNSUBSCRIBE that later messages must wait for. */
  get #requestTurn(): number {
    return this.#session.order?.requests.nextTurn ?? Infinity;
  }

  /** Sends queued messages, as far as the server's window allows. */
  pump(): void {
    const postponed = this.#postponed;
    while (this.#write && !this.#session.isTestingRequests) {
      if (postponed.isDue && this.#size === postponed.line.size)
        this.#queueFirst(postponed.release());
      // [MQTT-4.4.0-1] Messages from an earlier connection go first.
      const next = this.#toResend.peek() ?? this.#queue.peek();
      if (!next || (this.#isolated > 0 && this.#inWindow.size > 0)) break;
      if (next.turn > this.#requestTurn) break;
      // [MQTT-3.3.4-7] [MQTT-4.9.0-2]
      if (next.packet.qos > 0 && !this.#hasSlot(next)) break;
      const { topic, packetId } = next.packet;
      if (next.sequence > 0 && packetId === 0 && postponed.topics.has(topic))
        this.#move(next, postponed.line);
      else this.#send(next);
    }
    if (postponed.line.size > 0) this.#admit();
    if (this.#requestTurn < Infinity) this.#session.order!.advance();
  }

  /** Sends a message, or rejects it when it cannot be sent at all. */
  #send(publication: Publication): void {
    const { packet, until, wasSent } = publication;
    const isFirst = packet.packetId === 0;
    this.#move(publication, packet.qos > 0 ? this.#inWindow : this.#writing);
    // A resend would give an expired request a new lifetime. Only QoS 2 must finish. [MQTT-4.3.3-7]
    const mayExpire = isFirst || (packet.qos === 1 && packet.properties?.responseTopic);
    if (mayExpire && this.#failIfExpired(publication)) return;
    // [MQTT-3.3.1-1]
    packet.dup = !isFirst;
    if (isFirst) {
      if (packet.qos > 0) this.#session.begin(publication);
      this.#session.journal?.sent(publication);
    }
    publication.wasSent = true;
    const onTaken = (): void =>
      packet.qos === 0 ? this.#settle(publication) : publication.answer();
    try {
      const awaitsWrite = packet.qos === 0 || until === 'sent';
      const refusal = this.#write!(publication, awaitsWrite ? onTaken : undefined);
      if (refusal) throw PublishError.from(refusal, wasSent ? 'maybe' : 'no');
      this.#qos0InARow = packet.qos === 0 ? this.#qos0InARow + 1 : 0;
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
    if (error && this.#postpone(publication, error)) return;
    if (!error) this.#postponed.onAccepted(publication);
    this.#settle(publication, error, result);
    if (this.#postponed.isDue) this.#queueFirst(this.#postponed.release());
  }

  #fail(publication: Publication, error: MqttError): void {
    this.#settle(publication, PublishError.from(error, publication.wasSent ? 'maybe' : 'no'));
  }

  /** Removes a message from the log, reports its result, and admits waiting messages. */
  #settle(publication: Publication, error?: PublishError, result: PublishResult = success): void {
    const { packet, waiter } = publication;
    if (publication.isSettled) return;
    publication.isSettled = true;
    if (!this.#session.ended) this.#session.journal?.remove(publication);
    if (publication.line !== this.#waiting) {
      this.#size -= 1;
      this.#bytes -= publication.size;
    }
    this.#move(publication);
    if (packet.packetId > 0) this.#session.end(publication);
    if (!error) waiter?.resolve(result);
    else if (publication.isAnswered) {
      const { topic, payload, qos } = packet;
      this.#session.stats.undelivered += 1;
      this.#session.emitOrWarn(
        'undelivered',
        { topic, payload, qos, error },
        `a message on ${JSON.stringify(topic)} failed after its publish() had resolved: ${error.message}`,
      );
    } else waiter?.reject(error);
    this.#admit();
  }

  /** Moves waiting messages into the log while there is room. */
  #admit(): void {
    if (this.#isAdmitting) return;
    this.#isAdmitting = true;
    while (this.#waiting.size > 0 && this.#hasRoom(this.#waiting.peek()!)) {
      this.#append(this.#waiting.peek()!);
    }
    this.#isAdmitting = false;
    const { isStuck, line } = this.#postponed;
    if (this.#size + this.#waiting.size > (isStuck && !this.#waitsForStuck ? line.size : 0)) return;
    const call = this.#onIdle;
    this.#onIdle = undefined;
    call?.();
  }

  /** Sets the timer that fails a waiting message when it expires. */
  #watchExpiry(publication: Publication): void {
    if (publication.expiresAt === Infinity || this.#failIfExpired(publication)) return;
    const delayMs = Math.ceil(publication.expiresAt - this.#session.clock.monotonicMs()) + 1;
    publication.timer = this.#session.clock.after(Math.min(delayMs, limits.timeoutMsMax), () => {
      this.#watchExpiry(publication);
      this.#session.order?.advance();
    });
  }

  /** Fails the message and returns true if it has expired. */
  #failIfExpired(publication: Publication): boolean {
    const isExpired =
      publication.expiresAt < Infinity && publication.expiresAt < this.#session.clock.monotonicMs();
    if (isExpired) this.#fail(publication, new MqttError('expired'));
    return isExpired;
  }
}
