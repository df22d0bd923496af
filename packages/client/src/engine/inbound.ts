/**
 * Messages from the server: takes each over once, keeps the server within our Receive Maximum, and
 * owes it the acknowledgements, also those of earlier connections, in the order of arrival
 * [MQTT-4.6.0-2] [MQTT-4.6.0-3]. It never makes the server wait for anything else.
 */
import {
  type AcknowledgementPacket,
  ProtocolError,
  type PublishPacket,
  packetIdentifierNotFound,
  protocolViolation,
  receiveMaximumExceeded,
  topicAliasInvalid,
} from '@godwit/protocol/client';
import * as packetType from '@godwit/protocol/packet-types';
import { Fifo } from '../fifo.ts';
import { abandoned, Receipt } from './receipt.ts';
import type { Session } from './session.ts';

/** Takes a new message. Whoever keeps it shares its receipt, which is null for QoS 0. */
export type Deliver = (packet: PublishPacket, receipt: Receipt | null) => void;

export class Inbound {
  readonly #session: Session;
  readonly #deliver: Deliver;
  /** Of QoS 1 until they are acknowledged, of QoS 2 until they are released. */
  readonly #receipts: Map<number, Receipt> = new Map();
  /** Acknowledgements owed on this connection, for QoS 1 and 2 each in the order of arrival. */
  #owed: readonly [Fifo<Receipt>, Fifo<Receipt>] = [new Fifo(), new Fifo()];
  /** Messages of this connection that take a place in our Receive Maximum. */
  #places = 0;
  #aliases: Map<number, string> = new Map();

  constructor(session: Session, deliver: Deliver) {
    this.#session = session;
    this.#deliver = deliver;
  }

  /** Messages that the application has not acknowledged. */
  get unacked(): number {
    return [...this.#receipts.values()].filter(({ isSent }) => !isSent).length;
  }

  /** What an earlier process has passed on. */
  restore(packetIds: readonly number[]): void {
    for (const packetId of packetIds) {
      const receipt = new Receipt(packetId, 2, () => {});
      receipt.isSent = true;
      this.#receipts.set(packetId, receipt);
    }
  }

  /**
   * A connection stands.
   * @param isKept whether the server still knows what was not acknowledged
   * @param isCertain false: it says so, but perhaps of another session
   */
  up(isKept: boolean, isCertain: boolean): void {
    for (const receipt of this.#receipts.values()) {
      // of QoS 1 a message may rather come twice than be taken for another
      if (!isKept || (!isCertain && receipt.qos === 1)) this.#forget(receipt);
      // a doubt remains until the identifier is used
      else receipt.isDoubtful ||= !isCertain;
    }
    // [MQTT-3.3.2-7]
    this.#aliases = new Map();
  }

  onPublish(packet: PublishPacket): void {
    this.#resolveAlias(packet);
    const { qos, packetId } = packet;
    let receipt: Receipt | null = null;
    if (qos > 0) {
      const before = this.#before(packet);
      if (before !== undefined) {
        this.#onRepeat(before);
        return;
      }
      receipt = new Receipt(packetId, qos as 1 | 2, () => this.#answer());
      this.#receipts.set(packetId, receipt);
      this.#take(receipt);
    }
    // the payload is a view of memory that is used again
    packet.payload = new Uint8Array(packet.payload);
    this.#deliver(packet, receipt);
    receipt?.answer(0);
  }

  onPubrel({ packetId }: AcknowledgementPacket): void {
    const receipt = this.#receipts.get(packetId);
    if (receipt?.isSent === false) throw protocolViolation('a PUBREL that is not due');
    if (receipt !== undefined) this.#forget(receipt);
    // [MQTT-4.3.3-11]
    const reasonCode = receipt ? 0 : packetIdentifierNotFound;
    this.#session.connection?.send({ type: packetType.pubcomp, packetId, reasonCode });
  }

  /** The connection is gone; what is not acknowledged will come again. */
  detach(): void {
    for (const receipt of this.#receipts.values()) receipt.isHere = false;
    this.#owed = [new Fifo(), new Fifo()];
    this.#places = 0;
  }

  /** [MQTT-3.3.2-8] [MQTT-3.3.2-9] [MQTT-3.3.2-11] [MQTT-3.3.2-12] */
  #resolveAlias(packet: PublishPacket): void {
    const alias = packet.properties?.topicAlias;
    if (alias === undefined) return;
    const { topicAliasMaximum = 0 } = this.#session.connect.properties ?? {};
    if (alias > topicAliasMaximum) throw new ProtocolError(topicAliasInvalid, 'alias');
    if (packet.topic !== '') this.#aliases.set(alias, packet.topic);
    const topic = this.#aliases.get(alias);
    if (topic === undefined) throw protocolViolation('an alias of nothing');
    packet.topic = topic;
  }

  /** The message that this one repeats. */
  #before({ qos, packetId, dup }: PublishPacket): Receipt | undefined {
    const receipt = this.#receipts.get(packetId);
    if (receipt === undefined) return undefined;
    // what is not marked as sent again is another message
    if (receipt.reasonCode === abandoned || (receipt.isDoubtful && !(qos === 2 && dup))) {
      this.#forget(receipt);
      return undefined;
    }
    receipt.isDoubtful = false;
    const isSame = receipt.qos === qos;
    if (isSame && (qos === 2 || (dup && !receipt.isHere))) return receipt;
    // [MQTT-2.2.1-4] in 3.x anything may be repeated
    if (this.#session.version === 5 && (receipt.isHere || receipt.qos === 2)) {
      throw protocolViolation('an identifier in use');
    }
    return undefined;
  }

  /** [MQTT-4.3.3-10] answered again, unless the answer to the first is still to come. */
  #onRepeat(receipt: Receipt): void {
    const wasHere = receipt.isHere;
    if (!wasHere) this.#take(receipt);
    if (receipt.isSent) this.#acknowledge(receipt, 0);
    else if (!wasHere) this.#answer();
  }

  /** [MQTT-3.3.4-7] [MQTT-3.3.4-9] */
  #take(receipt: Receipt): void {
    if (this.#places >= this.#session.receiveMaximum) {
      throw new ProtocolError(receiveMaximumExceeded, 'too many messages');
    }
    this.#places += 1;
    receipt.isHere = true;
    if (!receipt.isSent) this.#owed[receipt.qos - 1].push(receipt);
  }

  /** Acknowledges from the front what has been answered. */
  #answer(): void {
    for (const owed of this.#owed) {
      for (let receipt = owed.peek(); receipt?.isAnswered; receipt = owed.peek()) {
        owed.shift();
        if (receipt.reasonCode === abandoned) {
          this.#forget(receipt);
          continue;
        }
        receipt.isSent = true;
        const reasonCode = this.#session.version === 5 ? receipt.reasonCode : 0;
        // [MQTT-4.3.3-9] a refused message is over, as is any of QoS 1
        if (receipt.qos === 1 || reasonCode >= 0x80) this.#forget(receipt);
        else this.#session.journal?.remember(receipt.packetId);
        this.#acknowledge(receipt, reasonCode);
      }
    }
  }

  #acknowledge({ qos, packetId }: Receipt, reasonCode: number): void {
    const type = qos === 1 ? packetType.puback : packetType.pubrec;
    this.#session.connection?.send({ type, packetId, reasonCode });
  }

  #forget(receipt: Receipt): void {
    const { packetId, qos } = receipt;
    if (receipt.isHere) this.#places -= 1;
    receipt.isHere = false;
    if (this.#receipts.get(packetId) === receipt) this.#receipts.delete(packetId);
    if (qos === 2) this.#session.journal?.forget(packetId);
  }
}
