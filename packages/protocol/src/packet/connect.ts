/** CONNECT: the client opens a session. */
import {
  cleanStartFlag,
  passwordFlag,
  usernameFlag,
  willFlag,
  willRetainFlag,
} from './connect-flags.ts';
import type { FieldReader } from './fields/field-reader.ts';
import type { FieldWriter } from './fields/field-writer.ts';
import { emptyTopicName, hasWildcard } from './fields/topic-field.ts';
import type { ProtocolVersion, QoS } from './packet-type.ts';
import * as packetType from './packet-types.ts';
import type { ConnectPacket, Will } from './packets.ts';
import { willContext } from './properties/property.ts';
import { readProperties, writeProperties } from './properties/property-codec.ts';
import { malformed, ProtocolError } from './protocol-error.ts';
import { topicNameInvalid, unsupportedProtocolVersion } from './reasons.ts';

/** Mosquitto's bridges set this bit in the protocol level of 3.1 and 3.1.1. */
const bridgeBit = 0x80;

/** @throws ProtocolError 0x84 for a protocol or version that is none of the three */
export function decodeConnect(reader: FieldReader): ConnectPacket {
  const name = reader.string();
  const level = reader.integer(1);
  const version = versionOf(name, level);
  const flags = reader.integer(1);
  checkFlags(flags, version);
  const keepAlive = reader.integer(2);
  const properties = version === 5 ? readProperties(reader, packetType.connect) : undefined;
  // [MQTT-3.1.3-1] the order of the payload
  const packet: ConnectPacket = {
    type: packetType.connect,
    protocolVersion: version,
    cleanStart: (flags & cleanStartFlag) !== 0,
    keepAlive,
    clientId: reader.string(),
  };
  if ((flags & willFlag) !== 0) packet.will = readWill(reader, flags, version);
  if ((flags & usernameFlag) !== 0 && !isLeftOut(reader, version)) {
    packet.username = reader.string();
  }
  if ((flags & passwordFlag) !== 0 && !isLeftOut(reader, version)) {
    packet.password = reader.binary();
  }
  if (properties !== undefined) packet.properties = properties;
  if ((level & bridgeBit) !== 0) packet.isBridge = true;
  return packet;
}

/** The name is `MQTT` for 5.0 and 3.1.1, `MQIsdp` for 3.1 [MQTT-3.1.2-1] [MQTT-3.1.2-2]. */
function versionOf(name: string, level: number): ProtocolVersion {
  if (name === 'MQTT' && level === 5) return 5;
  if (name === 'MQTT' && (level & ~bridgeBit) === 4) return 4;
  if (name === 'MQIsdp' && (level & ~bridgeBit) === 3) return 3;
  throw new ProtocolError(unsupportedProtocolVersion, 'protocol is not MQTT 5.0, 3.1.1 or 3.1');
}

function checkFlags(flags: number, version: ProtocolVersion): void {
  // [MQTT-3.1.2-3]; 3.1 reserves the bit and does not say what it holds
  if ((flags & 0x01) !== 0 && version !== 3) throw malformed('CONNECT has a reserved flag');
  if ((flags & willFlag) === 0) {
    // [MQTT-3.1.2-11] [MQTT-3.1.2-13]; 3.1 ignores these bits when there is no will
    if ((flags & (willRetainFlag | 0x18)) !== 0 && version !== 3) {
      throw malformed('CONNECT has Will QoS or Will Retain without a will');
    }
  } else if ((flags & 0x18) === 0x18) {
    throw malformed('CONNECT has Will QoS 3'); // [MQTT-3.1.2-12]
  }
  // [MQTT-3.1.2-22] of 3.1.1
  if (version !== 5 && (flags & passwordFlag) !== 0 && (flags & usernameFlag) === 0) {
    throw malformed('CONNECT has a password without a user name');
  }
}

function readWill(reader: FieldReader, flags: number, version: ProtocolVersion): Will {
  const properties = version === 5 ? readProperties(reader, willContext) : undefined;
  const topic = reader.string();
  if (topic === '') throw emptyTopicName();
  if (hasWildcard(topic)) {
    const text = `the will's topic has a wildcard: ${JSON.stringify(topic.slice(0, 120))}`;
    throw new ProtocolError(topicNameInvalid, text);
  }
  const will: Will = {
    topic,
    payload: reader.binary(),
    qos: ((flags >> 3) & 3) as QoS,
    retain: (flags & willRetainFlag) !== 0,
  };
  if (properties !== undefined) will.properties = properties;
  return will;
}

/** In 3.1 the length of the packet overrides the flags of user name and password. */
function isLeftOut(reader: FieldReader, version: ProtocolVersion): boolean {
  return version === 3 && !reader.hasMore;
}

/** Writes all but the fixed header. @throws RangeError for what is out of range */
export function writeConnect(writer: FieldWriter, packet: ConnectPacket): void {
  const { protocolVersion: version, cleanStart, will, username, password } = packet;
  let flags = cleanStart ? cleanStartFlag : 0;
  if (will) flags |= willFlag | (will.qos << 3) | (will.retain ? willRetainFlag : 0);
  if (password !== undefined) flags |= passwordFlag;
  if (username !== undefined) flags |= usernameFlag;
  writer.string(version === 3 ? 'MQIsdp' : 'MQTT');
  writer.integer('', version, 1);
  writer.integer('', flags, 1);
  writer.integer('keepAlive', packet.keepAlive, 2);
  if (version === 5) writeProperties(writer, packet.properties, packetType.connect);
  writer.string(packet.clientId);
  if (will) {
    if (version === 5) writeProperties(writer, will.properties, willContext);
    writer.string(will.topic);
    writer.binary(will.payload);
  }
  if (username !== undefined) writer.string(username);
  if (password !== undefined) writer.binary(password);
}
