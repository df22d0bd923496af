/**
 * The packets that say what became of another one: CONNACK, the four acknowledgements of PUBLISH,
 * SUBACK, UNSUBACK, DISCONNECT and AUTH. They are of one shape, of which each leaves out something:
 * identifier, reason code, properties, reason codes of filters.
 */
import type { FieldReader } from './fields/field-reader.ts';
import type { FieldWriter } from './fields/field-writer.ts';
import type { PacketType, ProtocolVersion } from './packet-type.ts';
import { auth, connack, disconnect, suback, unsuback } from './packet-types.ts';
import type {
  AcknowledgementPacket,
  AuthPacket,
  ConnackPacket,
  DisconnectPacket,
  SubackPacket,
  UnsubackPacket,
} from './packets.ts';
import type { Properties } from './properties/property.ts';
import { readProperties, writeProperties } from './properties/property-codec.ts';
import { malformed, protocolViolation } from './protocol-error.ts';
import { isReasonCodeOf } from './reason-list.ts';

export type AnswerPacket =
  | ConnackPacket
  | AcknowledgementPacket
  | SubackPacket
  | UnsubackPacket
  | DisconnectPacket
  | AuthPacket;

/** All fields that an answer packet can have. */
interface Answer {
  type: PacketType;
  sessionPresent?: boolean;
  packetId?: number;
  reasonCode?: number;
  reasonCodes?: number[];
  properties?: Properties;
}

/** Reason codes of the return codes 0 to 5 of 3.x. */
export const reasonOfReturnCode: readonly number[] = [0, 0x84, 0x85, 0x88, 0x86, 0x87];

export function decodeAnswer(
  reader: FieldReader,
  type: PacketType,
  version: ProtocolVersion,
): AnswerPacket {
  // Exactly the answer packets have the reason code 0x00.
  if (!isReasonCodeOf(type, 0)) throw protocolViolation('not a packet for a client');
  const packet: Answer = { type };
  if (type === connack) {
    const flags = reader.integer(1);
    // [MQTT-3.2.2-1] 3.1 has a reserved byte here that a receiver does not look at
    if (version > 3 && flags > 1) throw malformed('flags');
    packet.sessionPresent = version > 3 && flags === 1;
  } else if (type < disconnect) packet.packetId = reader.packetId();
  if (type === suback || type === unsuback) {
    if (version === 5) decodeProperties(reader, packet);
    packet.reasonCodes = [];
    // [MQTT-3.8.4-6] [MQTT-3.9.3-2] [MQTT-3.11.3-2] one at least; UNSUBACK of 3.x has none
    if (version === 5 || type === suback) {
      do packet.reasonCodes.push(reasonCode(reader, type, version));
      while (reader.hasMore);
    }
    return packet as AnswerPacket;
  }
  packet.reasonCode = 0;
  // Omitted fields mean 0x00 and no properties. CONNACK omits nothing; AUTH omits both or neither.
  if (type === connack || (version === 5 && reader.hasMore)) {
    packet.reasonCode = reasonCode(reader, type, version);
    if (version === 5 && (type === connack || type === auth || reader.hasMore)) {
      decodeProperties(reader, packet);
    }
  }
  // [MQTT-3.2.2-6], in 3.1.1 [MQTT-3.2.2-4]
  if (packet.sessionPresent && packet.reasonCode > 0) throw protocolViolation('session of none');
  return packet as AnswerPacket;
}

function decodeProperties(reader: FieldReader, packet: Answer): void {
  const properties = readProperties(reader, packet.type);
  if (properties !== undefined) packet.properties = properties;
}

/**
 * [MQTT-3.2.2-8] [MQTT-3.4.2-1] [MQTT-3.5.2-1] [MQTT-3.6.2-1] [MQTT-3.7.2-1] [MQTT-3.14.2-1]
 * [MQTT-3.15.2-1]: a value with no meaning cannot be parsed; nor can, in 3.x, another failure of
 * SUBACK than 0x80 [MQTT-3.9.3-2].
 */
function reasonCode(reader: FieldReader, type: PacketType, version: ProtocolVersion): number {
  const given = reader.integer(1);
  const code = version < 5 && type === connack ? reasonOfReturnCode[given] : given;
  if (isReasonCodeOf(type, code) && (version === 5 || type === connack || code <= 0x80))
    return code;
  throw malformed('reason code');
}

/**
 * Writes reason code and properties of an acknowledgement, DISCONNECT or AUTH in the shortest form.
 */
export function writeReason(
  writer: FieldWriter,
  packet: AcknowledgementPacket | DisconnectPacket | AuthPacket,
): void {
  const start = writer.at;
  writer.integer('', packet.reasonCode, 1);
  writeProperties(writer, packet.properties, packet.type);
  // sections 3.4.2.1, 3.14.2.1: no properties need no length, and then 0x00 need not be said
  if (writer.at === start + 2) writer.at = packet.reasonCode > 0 ? start + 1 : start;
}
