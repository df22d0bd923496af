/**
 * Encodes and decodes every packet: the server's half here, the rest through the client's codec.
 */
import { reasonOfReturnCode } from './answer.ts';
import {
  type ClientPacket,
  decodeServerPacket,
  encodeClientPacket,
  type ServerPacket,
  writer,
} from './client-codec.ts';
import { decodeConnect } from './connect.ts';
import { copyBytes } from './fields/copy-bytes.ts';
import { FieldReader } from './fields/field-reader.ts';
import { checkPacket } from './packet-check.ts';
import { PacketType, type ProtocolVersion } from './packet-type.ts';
import type { AuthPacket, ConnackPacket, SubackPacket, UnsubackPacket } from './packets.ts';
import type { Properties } from './properties/property.ts';
import { writeProperties } from './properties/property-codec.ts';
import { malformed, protocolViolation } from './protocol-error.ts';
import { ReasonCode } from './reason-code.ts';
import { decodeSubscribe, decodeUnsubscribe } from './subscribe.ts';

export type Packet = ClientPacket | ServerPacket;

/**
 * Decodes one packet whose fixed header has been read and checked, by {@link FrameReader}.
 *
 * What depends on who sent a packet, and when, is not checked here: both sides decode alike.
 *
 * @param header the packet's first byte (type and flags)
 * @param start offset in `bytes` of the first byte after Remaining Length
 * @param end offset after the packet's last byte
 * @param version of this connection; ignored for CONNECT, which names its own
 * @throws ProtocolError when the bytes break the rules of that version
 */
export function decodePacket(
  bytes: Uint8Array,
  header: number,
  start: number,
  end: number,
  version: ProtocolVersion,
): Packet {
  const reader = new FieldReader(bytes, start, end);
  let packet: Packet;
  switch (header >> 4) {
    case PacketType.connect:
      packet = decodeConnect(reader);
      break;
    case PacketType.subscribe:
      packet = decodeSubscribe(reader, version);
      break;
    case PacketType.unsubscribe:
      packet = decodeUnsubscribe(reader, version);
      break;
    case PacketType.pingreq:
      packet = { type: PacketType.pingreq };
      break;
    default:
      packet = decodeServerPacket(bytes, header, start, end, version);
      // section 3.15.2.2.2; a client knows which method it has to be
      if (packet.type === PacketType.auth && end > start && !hasMethod(packet)) {
        throw protocolViolation('AUTH has no authentication method');
      }
      return packet;
  }
  if (reader.hasMore) throw malformed('packet is longer than its fields');
  return packet;
}

function hasMethod({ properties }: AuthPacket): boolean {
  return properties?.authenticationMethod !== undefined;
}

/**
 * Encodes one packet. Properties, and reason codes that 3.x has no place for, are not written in
 * 3.x, so that a caller need not tell the versions apart.
 *
 * @param version of this connection; ignored for CONNECT, which names its own
 * @param maximumPacketSize bytes that the receiver accepts. Reason String, then User Properties,
 *   are left out of acknowledgements, CONNACK, SUBACK, UNSUBACK, DISCONNECT and AUTH that would be
 *   larger.
 * @returns the whole packet, or null when it cannot be made small enough
 * @throws RangeError when a field is out of its range (a mistake of the caller's)
 */
export function encodePacket(
  packet: Packet,
  version: ProtocolVersion,
  maximumPacketSize: number = Number.POSITIVE_INFINITY,
): Uint8Array | null {
  checkPacket(packet, version);
  return encodeWithin(packet, version, maximumPacketSize);
}

function encodeWithin(
  packet: Packet,
  version: ProtocolVersion,
  maximumPacketSize: number,
): Uint8Array | null {
  const { type } = packet;
  const isServers =
    type === PacketType.connack || type === PacketType.suback || type === PacketType.unsuback;
  const bytes = isServers
    ? encodeServerPacket(packet, version, maximumPacketSize)
    : encodeClientPacket(packet, version, maximumPacketSize);
  if (bytes !== null) return copyOf(bytes);
  const less = trimmed(packet);
  return less === undefined ? null : encodeWithin(less, version, maximumPacketSize);
}

/**
 * The same packet with less to say, if there is less: Reason String goes first, then User
 * Properties [MQTT-3.2.2-19] [MQTT-3.2.2-20] [MQTT-3.4.2-2] [MQTT-3.4.2-3] and their like. Other
 * packets have all that they have for a reason.
 */
function trimmed<P extends { type: PacketType; properties?: object }>(packet: P): P | undefined {
  if (!('reasonCode' in packet || 'reasonCodes' in packet)) return undefined;
  const { reasonString, userProperties, ...rest }: Properties = packet.properties ?? {};
  if (reasonString !== undefined) return { ...packet, properties: { ...rest, userProperties } };
  return userProperties && { ...packet, properties: rest };
}

function encodeServerPacket(
  packet: ConnackPacket | SubackPacket | UnsubackPacket,
  version: ProtocolVersion,
  maximumPacketSize: number,
): Uint8Array | null {
  writer.begin();
  if (packet.type === PacketType.connack) writeConnack(packet, version);
  else writeReasonCodes(packet, version);
  return writer.finish(packet.type << 4, maximumPacketSize);
}

function writeConnack(packet: ConnackPacket, version: ProtocolVersion): void {
  const { type, sessionPresent, reasonCode, properties } = packet;
  if (sessionPresent && reasonCode !== ReasonCode.success) {
    throw new RangeError('CONNACK refuses with sessionPresent');
  }
  writer.integer('', sessionPresent && version > 3 ? 1 : 0, 1);
  writer.integer('', version === 5 ? reasonCode : returnCodeOf(reasonCode), 1);
  if (version === 5) writeProperties(writer, properties, type);
}

function writeReasonCodes(
  { type, packetId, reasonCodes, properties }: SubackPacket | UnsubackPacket,
  version: ProtocolVersion,
): void {
  writer.integer('packetId', packetId, 2, 1);
  if (version === 5) writeProperties(writer, properties, type);
  else if (type === PacketType.unsuback) return;
  // in 3.x every failure is the same
  for (const code of reasonCodes)
    writer.integer('', version === 5 ? code : Math.min(code, 0x80), 1);
}

/** Refusals that a later attempt may not meet: in 3.x, "server unavailable". */
const passing: ReadonlySet<number> = new Set([
  ReasonCode.unspecifiedError,
  ReasonCode.implementationSpecificError,
  ReasonCode.serverBusy,
  ReasonCode.quotaExceeded,
  ReasonCode.useAnotherServer,
  ReasonCode.serverMoved,
  ReasonCode.connectionRateExceeded,
]);

/** The closest 3.x return code. Other permanent refusals map to "not authorized". */
function returnCodeOf(reasonCode: number): number {
  const exact = reasonOfReturnCode.indexOf(reasonCode);
  if (exact !== -1) return exact;
  return passing.has(reasonCode) ? 3 : 5;
}

/** Memory that packets are cut from: a buffer of its own costs more than to fill it. */
const slabBytes = 8192;
/** A larger packet gets a buffer of its own. */
const slabPacketBytes = 1024;
let slab = new Uint8Array(slabBytes);
let slabUsed = 0;

function copyOf(bytes: Uint8Array): Uint8Array {
  const { length } = bytes;
  if (length > slabPacketBytes) return bytes.slice();
  if (slabUsed + length > slabBytes) {
    slab = new Uint8Array(slabBytes);
    slabUsed = 0;
  }
  const start = slabUsed;
  slabUsed += length;
  copyBytes(bytes, 0, length, slab, start);
  return slab.subarray(start, slabUsed);
}
