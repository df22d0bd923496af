/**
 * The client that cases use: a raw client plus the common exchanges. The packet that a method waits
 * for must be the very next one.
 */
import { AssertionError } from 'node:assert';
import {
  type AcknowledgementPacket,
  type ConnackPacket,
  type ConnectPacket,
  type DisconnectPacket,
  type Packet,
  PacketType,
  type PublishPacket,
  type QoS,
  ReasonCode,
  type SubackPacket,
  type SubscribePacket,
  type SubscriptionRequest,
} from '@godwit/protocol';
import {
  describePacket,
  type ExpectOptions,
  type PacketMatch,
  RawClient,
  type RawClientOptions,
} from '@godwit/testkit';
import type { ByteStream } from '@godwit/transport';
import { NotApplicable } from './not-applicable.ts';

/** CONNECT fields that apply unless a case overrides them. */
export interface ConnectDefaults {
  readonly clientId: string;
  readonly username?: string;
  readonly password?: Uint8Array;
}

/** Client options, including the server's known limits. */
export interface CaseClientOptions extends RawClientOptions {
  /** Highest QoS that the server takes, and grants; 2 by default. */
  readonly maximumQoS?: QoS;
}

/** Fields of PUBLISH besides topic and payload. */
export type PublishFields = Partial<Omit<PublishPacket, 'type' | 'topic' | 'payload'>>;

/** Options of one filter, and the properties of its SUBSCRIBE. */
export type SubscribeFields = Partial<Omit<SubscriptionRequest, 'filter'>> &
  Pick<SubscribePacket, 'properties'>;

/** How long a server gets to close a WebSocket after DISCONNECT, as it should. (Section 3.14.4) */
const serverCloseMs = 5_000;

export class CaseClient extends RawClient {
  /** Client identifier in CONNECT unless it is overridden. */
  readonly clientId: string;
  /** Highest QoS that the server takes, and grants. */
  readonly maximumQoS: QoS;
  readonly #defaults: ConnectDefaults;
  #lastPacketId: number;

  constructor(stream: ByteStream, options: CaseClientOptions, defaults: ConnectDefaults) {
    super(stream, options);
    this.clientId = defaults.clientId;
    this.maximumQoS = options.maximumQoS ?? 2;
    this.#defaults = defaults;
    this.#lastPacketId = 0;
  }

  /** A packet identifier that this client has not used. */
  packetId(): number {
    this.#lastPacketId += 1;
    return this.#lastPacketId;
  }

  /** Sends CONNECT: clean start, no keep-alive, identifier and credentials of its own. */
  sendConnect(overrides: Partial<ConnectPacket> = {}): void {
    const packet: ConnectPacket = {
      type: PacketType.connect,
      protocolVersion: this.version,
      cleanStart: true,
      keepAlive: 0,
      ...this.#defaults,
      ...overrides,
    };
    this.version = packet.protocolVersion;
    this.send(packet);
  }

  /** Calls {@link sendConnect} and expects a successful CONNACK. */
  override async connect(overrides: Partial<ConnectPacket> = {}): Promise<ConnackPacket> {
    this.sendConnect(overrides);
    return await this.expect({ type: PacketType.connack, reasonCode: ReasonCode.success });
  }

  /**
   * Subscribes to one filter (default: QoS 2) and expects a grant, capped at the server's maximum.
   */
  async subscribe(filter: string, fields: SubscribeFields = {}): Promise<SubackPacket> {
    const { properties, ...options } = fields;
    const request: SubscriptionRequest = {
      filter,
      qos: 2,
      noLocal: false,
      retainAsPublished: false,
      retainHandling: 0,
      ...options,
    };
    const packetId = this.packetId();
    const packet: SubscribePacket = {
      type: PacketType.subscribe,
      packetId,
      subscriptions: [request],
    };
    if (properties !== undefined) packet.properties = properties;
    this.send(packet);
    return await this.expect({
      type: PacketType.suback,
      packetId,
      reasonCodes: [this.granted(request.qos)],
    });
  }

  /** The QoS that the server grants when a subscription requests `qos`. */
  granted(qos: QoS): QoS {
    return qos > this.maximumQoS ? this.maximumQoS : qos;
  }

  /** Unsubscribes from one filter. */
  async unsubscribe(filter: string): Promise<void> {
    const packetId = this.packetId();
    this.send({ type: PacketType.unsubscribe, packetId, filters: [filter] });
    await this.expect({ type: PacketType.unsuback, packetId });
  }

  /**
   * Sends PUBLISH (QoS 0 by default) without waiting. Ends the case as not applicable if the server
   * does not support the QoS, because no client may send it then.
   */
  sendPublish(
    topic: string,
    payload: string | Uint8Array,
    fields: PublishFields = {},
  ): PublishPacket {
    const { qos = 0, retain = false, dup = false, properties } = fields;
    if (qos > this.maximumQoS) throw new NotApplicable(`the server takes no QoS ${qos}`);
    const packet: PublishPacket = {
      type: PacketType.publish,
      topic,
      payload: typeof payload === 'string' ? new TextEncoder().encode(payload) : payload,
      qos,
      retain,
      dup,
      packetId: fields.packetId ?? (qos === 0 ? 0 : this.packetId()),
    };
    if (properties !== undefined) packet.properties = properties;
    this.send(packet);
    return packet;
  }

  /** Publishes and completes the QoS handshake. */
  async publish(
    topic: string,
    payload: string | Uint8Array,
    fields: PublishFields = {},
  ): Promise<void> {
    const { qos, packetId } = this.sendPublish(topic, payload, fields);
    if (qos === 1) await this.#expectAccepted(PacketType.puback, packetId);
    if (qos !== 2) return;
    await this.#expectAccepted(PacketType.pubrec, packetId);
    this.acknowledge(PacketType.pubrel, packetId);
    await this.expect({ type: PacketType.pubcomp, packetId, reasonCode: ReasonCode.success });
  }

  /** Waits for a PUBLISH with these fields and completes the QoS handshake. */
  async receive(
    fields: Omit<PacketMatch<typeof PacketType.publish>, 'type'> = {},
    options: ExpectOptions = {},
  ): Promise<PublishPacket> {
    const packet = await this.expect({ type: PacketType.publish, ...fields }, options);
    const { qos, packetId } = packet;
    if (qos === 1) this.acknowledge(PacketType.puback, packetId);
    if (qos === 2) {
      this.acknowledge(PacketType.pubrec, packetId);
      await this.expect({ type: PacketType.pubrel, packetId });
      this.acknowledge(PacketType.pubcomp, packetId);
    }
    return packet;
  }

  /** Sends PUBACK, PUBREC, PUBREL or PUBCOMP. */
  acknowledge(
    type: AcknowledgementPacket['type'],
    packetId: number,
    reasonCode: number = ReasonCode.success,
  ): void {
    this.send({ type, packetId, reasonCode });
  }

  /** PINGREQ, PINGRESP: everything that was sent before has been read. */
  async ping(options: ExpectOptions = {}): Promise<void> {
    this.send({ type: PacketType.pingreq });
    await this.expect(PacketType.pingresp, options);
  }

  /** Sends DISCONNECT (default: 0x00) and waits for the server to close. */
  async disconnect(fields: Partial<Omit<DisconnectPacket, 'type'>> = {}): Promise<void> {
    const reasonCode = ReasonCode.normalDisconnection;
    this.send({ type: PacketType.disconnect, reasonCode, ...fields });
    await this.closeAfterDisconnect();
  }

  /**
   * Closes the connection once the server has handled the DISCONNECT that was just sent. A WebSocket
   * confirms a Close frame even while earlier packets are unhandled, so the server has to close first.
   */
  async closeAfterDisconnect(): Promise<void> {
    if (this.stream.kind === 'ws' || this.stream.kind === 'wss') {
      // A server may leave the close to its client. The final check reports any other failure.
      await this.expectClosed({ timeoutMs: serverCloseMs }).catch(() => {});
    }
    this.stream.end();
    await this.expectClosed();
  }

  /** Closes without DISCONNECT, as when the network fails. */
  drop(): void {
    this.stream.destroy();
  }

  /**
   * Expects the server to refuse CONNECT and close. If a CONNACK comes first, it must have one of
   * `reasonCodes`, by default any from 0x80. Return codes of 3.x are mapped to 5.0 reason codes.
   */
  async expectRefused(...reasonCodes: readonly number[]): Promise<void> {
    const packet = await this.next();
    if (packet === null) return;
    const isRefusal =
      packet.type === PacketType.connack &&
      isOneOf(packet.reasonCode, reasonCodes) &&
      !packet.sessionPresent;
    if (!isRefusal) throw unexpected('a CONNACK that refuses, or a close', packet, reasonCodes);
    await this.expectClosed();
  }

  /**
   * Expects the server to close an accepted connection. If a 5.0 DISCONNECT comes first, it must
   * have one of `reasonCodes`, by default any from 0x80.
   */
  async expectDisconnected(...reasonCodes: readonly number[]): Promise<void> {
    const packet = await this.next();
    if (packet !== null) await this.#expectGoodbye(packet, reasonCodes);
  }

  /**
   * The server refuses the only filter of a SUBSCRIBE or UNSUBSCRIBE: by a failure in its answer,
   * or as in {@link expectDisconnected}.
   */
  async expectFilterRefused(): Promise<void> {
    const packet = await this.next();
    if (packet === null) return;
    if (packet.type !== PacketType.suback && packet.type !== PacketType.unsuback) {
      await this.#expectGoodbye(packet, []);
    } else if (packet.reasonCodes.length !== 1 || !isOneOf(packet.reasonCodes[0], [])) {
      throw unexpected('a failure', packet, []);
    }
  }

  async #expectGoodbye(packet: Packet, reasonCodes: readonly number[]): Promise<void> {
    const isGoodbye =
      packet.type === PacketType.disconnect &&
      this.version === 5 &&
      isOneOf(packet.reasonCode, reasonCodes);
    if (!isGoodbye) throw unexpected('a DISCONNECT, or a close', packet, reasonCodes);
    await this.expectClosed();
  }

  /** 0x10 (no matching subscribers) counts as accepted. */
  async #expectAccepted(
    type: typeof PacketType.puback | typeof PacketType.pubrec,
    packetId: number,
  ): Promise<void> {
    const packet = await this.expect({ type, packetId });
    if (packet.reasonCode >= 0x80) throw unexpected('acceptance', packet, []);
  }
}

function isOneOf(reasonCode: number, allowed: readonly number[]): boolean {
  return allowed.length === 0 ? reasonCode >= 0x80 : allowed.includes(reasonCode);
}

function unexpected(what: string, packet: Packet, reasonCodes: readonly number[]): AssertionError {
  const codes = reasonCodes.map(code => `0x${code.toString(16).padStart(2, '0')}`).join(' or ');
  const which = codes === '' ? '' : ` (${codes})`;
  return new AssertionError({
    message: `expected ${what}${which}\ncame ${describePacket(packet)}`,
  });
}
