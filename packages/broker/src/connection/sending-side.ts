/**
 * The part of a connection that encodes packets for its client. It is a base class of `Connection`
 * rather than a separate object, which keeps a connection one object on the hot path.
 */

import {
  type AcknowledgementPacket,
  type ConnackPacket,
  type DisconnectPacket,
  encodePacket,
  type FrameReader,
  type Packet,
  type PacketType,
  type ProtocolVersion,
  type QoS,
} from '@godwit/protocol';
import { type OutboundAliases, publishFrameSize } from '@godwit/protocol/internal';
import type { ByteStream } from '@godwit/transport';
import type { ConnectRefusal, Explanation, Refusal } from '../hooks/hook-types.ts';
import type { Message } from '../message/message.ts';
import { withOrigin } from '../message/origin.ts';
import type { PublishRun } from '../message/publish-run.ts';
import { Outbox, type OutboxOwner } from '../output/outbox.ts';
import { type PublishTarget, writePublish, writeRun } from '../output/publish-writer.ts';
import type { ConnectionContext } from './connection-context.ts';
import { Phase } from './phase.ts';
import type { PublishHabit } from './publish-habit.ts';
import { appendAcknowledgement } from './raw-packets.ts';
import { SilenceDeadline } from './silence-deadline.ts';

/** The packet size limit of a client that has not set one. */
export const anySize = 0x7fffffff;

/** Sees the packets of a connection in both directions. */
export interface PacketTap {
  received(frame: FrameReader): void;
  sent(bytes: Uint8Array): void;
}

export abstract class SendingSide extends SilenceDeadline implements OutboxOwner, PublishTarget {
  readonly context: ConnectionContext;
  readonly outbox: Outbox;
  phase: Phase;
  version: ProtocolVersion;
  /** The largest packet that the client accepts, in bytes. */
  peerPacketBytesMax: number;
  /** The broker's Topic Aliases; null if the client accepts none. */
  outboundAliases: OutboundAliases<string> | null;
  /** The client wants Reason Strings and User Properties. [MQTT-3.1.2-29] */
  wantsProblemInformation: boolean;
  /** Null unless the connection is being traced. */
  tap: PacketTap | null;
  /** PUBLISH packets to the client. */
  messagesOut: number;
  /** Null until the client publishes a message that may have to be stored. */
  protected habit: PublishHabit | null;

  constructor(context: ConnectionContext, stream: ByteStream) {
    super();
    this.context = context;
    this.outbox = new Outbox(context, stream, this);
    this.phase = Phase.connecting;
    this.version = 4;
    this.peerPacketBytesMax = anySize;
    this.outboundAliases = null;
    this.wantsProblemInformation = true;
    this.tap = null;
    this.messagesOut = 0;
    this.habit = null;
  }

  abstract get showsOrigin(): boolean;
  abstract onOutboxFull(): void;
  abstract onOutboxDrained(): void;

  /** Version 5.0: packets have properties. */
  get isMqtt5(): boolean {
    return this.version === 5;
  }

  get isFull(): boolean {
    return this.outbox.isFull;
  }

  hasRoomFor(bytes: number): boolean {
    return this.outbox.hasRoomFor(bytes);
  }

  publish(
    message: Message,
    header: number,
    packetId: number,
    identifiers: Uint8Array | null,
  ): boolean {
    const extra = this.showsOrigin ? withOrigin(identifiers, message) : identifiers;
    if (!writePublish(this, message, header, packetId, extra)) return false;
    this.messagesOut += 1;
    this.habit?.noteDeliveries(1);
    return true;
  }

  fits(message: Message, qos: QoS, identifiers: Uint8Array | null): boolean {
    const { isMqtt5 } = this;
    const extra = this.showsOrigin ? withOrigin(identifiers, message) : identifiers;
    const extraBytes = isMqtt5 ? (extra?.length ?? 0) : 0;
    return publishFrameSize(message, isMqtt5, qos > 0, extraBytes) <= this.peerPacketBytesMax;
  }

  understands(run: PublishRun): boolean {
    return (
      run.withProperties === this.isMqtt5 &&
      this.outboundAliases === null &&
      !this.showsOrigin &&
      run.largest <= this.peerPacketBytesMax
    );
  }

  publishRun(run: PublishRun, packetIds: Uint16Array): void {
    writeRun(this, run, packetIds);
    this.messagesOut += run.count;
    this.habit?.noteDeliveries(run.count);
  }

  /**
   * Whether `packet` is within the client's Maximum Packet Size.
   * @throws RangeError if the packet cannot be encoded at all
   */
  takes(packet: Packet): boolean {
    return this.#encode(packet) !== null;
  }

  /** The Reason String and User Properties, unless the client has turned them off. */
  explanation({ reasonString, userProperties }: Explanation): Explanation | undefined {
    // [MQTT-3.1.2-29]
    return this.wantsProblemInformation ? { reasonString, userProperties } : undefined;
  }

  /**
   * Sends a packet other than PUBLISH. Does nothing once the connection is closing.
   * @returns false if the packet is too large for the client
   */
  send(packet: Packet): boolean {
    // [MQTT-3.14.4-1]
    if (this.phase >= Phase.closing) return true;
    const bytes = this.#encode(packet);
    if (bytes === null) return false;
    this.context.metrics.controlPacketsSent += 1;
    this.outbox.append(bytes, 0, bytes.length);
    return true;
  }

  /** Sends PUBACK, PUBREC, PUBREL or PUBCOMP. Only MQTT 5.0 gets the reason code. */
  acknowledge(type: AcknowledgementPacket['type'], packetId: number, reasonCode: number): void {
    this.context.metrics.controlPacketsSent += 1;
    appendAcknowledgement(this.outbox, type, packetId, this.isMqtt5 ? reasonCode : 0);
  }

  /** Refuses a PUBLISH with PUBACK or PUBREC. Before 5.0 the client sees this as success. */
  refusePublish(
    type: typeof PacketType.puback | typeof PacketType.pubrec,
    packetId: number,
    refusal: Refusal,
  ): void {
    const { reasonCode } = refusal;
    const packet = { type, packetId, reasonCode };
    // An explanation that exceeds the client's Maximum Packet Size is left out. [MQTT-3.4.2-2]
    if (!this.send({ ...packet, properties: this.explanation(refusal) })) this.send(packet);
  }

  /** Sends the final CONNACK or DISCONNECT with as much of `details` as fits. */
  protected sendLast(
    packet: ConnackPacket | DisconnectPacket,
    details: Partial<ConnectRefusal>,
  ): void {
    const { serverReference } = details;
    const properties = { serverReference, ...this.explanation(details) };
    if (!this.send({ ...packet, properties })) this.send(packet);
  }

  #encode(packet: Packet): Uint8Array | null {
    return encodePacket(packet, this.version, this.peerPacketBytesMax);
  }
}
