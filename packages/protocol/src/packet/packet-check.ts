/**
 * Rejects packets whose fields are each valid but forbidden together, as can happen in packets
 * built by hand. The writers check the ranges of single values.
 */
import type { ClientPacket, ServerPacket } from './client-codec.ts';
import { checkInteger } from './fields/field-writer.ts';
import { checkTopicName } from './fields/topic-field.ts';
import type { PacketType, ProtocolVersion } from './packet-type.ts';
import * as packetType from './packet-types.ts';
import type {
  AuthPacket,
  ConnackPacket,
  ConnectPacket,
  PublishPacket,
  SubackPacket,
  SubscribePacket,
  UnsubackPacket,
} from './packets.ts';
import { lacksMethod } from './properties/property-codec.ts';
import { isReasonCodeOf } from './reason-list.ts';

/** @throws RangeError */
export function checkPacket(packet: ClientPacket | ServerPacket, version: ProtocolVersion): void {
  const { type } = packet;
  switch (type) {
    case packetType.publish:
      checkPublish(packet, version);
      break;
    case packetType.connect:
      checkConnect(packet);
      break;
    case packetType.subscribe:
      checkSubscribe(packet);
      break;
    case packetType.unsubscribe:
      if (packet.filters.length === 0) throw new RangeError('there is no filter');
      break;
    case packetType.suback:
    case packetType.unsuback:
      checkReasonCodes(packet, version);
      break;
    case packetType.pingreq:
    case packetType.pingresp:
      break;
    default:
      checkReasonCode(type, packet.reasonCode);
      if (type === packetType.auth) checkAuth(packet, version);
      else if (type === packetType.connack) checkMethod(packet);
  }
}

function checkPublish(packet: PublishPacket, version: ProtocolVersion): void {
  const { topic, qos, dup, packetId, properties } = packet;
  checkInteger('qos', qos, 0, 2);
  if (topic !== '' || version < 5 || properties?.topicAlias === undefined) checkTopicName(topic);
  // [MQTT-2.2.1-2] [MQTT-3.3.1-2]
  if (qos === 0 && (dup || packetId > 0)) {
    throw new RangeError('QoS 0 has neither dup nor packetId');
  }
}

function checkConnect(packet: ConnectPacket): void {
  const { protocolVersion, username, password, will } = packet;
  checkInteger('protocolVersion', protocolVersion, 3, 5);
  if (protocolVersion < 5 && password !== undefined && username === undefined) {
    throw new RangeError('password stands without username, which 3.x does not allow');
  }
  checkMethod(packet);
  if (will === undefined) return;
  checkInteger('will.qos', will.qos, 0, 2);
  checkTopicName(will.topic);
}

function checkMethod({ properties }: ConnectPacket | ConnackPacket): void {
  if (properties && lacksMethod(properties)) {
    throw new RangeError('authenticationData needs a method');
  }
}

function checkSubscribe({ subscriptions, properties }: SubscribePacket): void {
  if (subscriptions.length === 0) throw new RangeError('there is no filter');
  const identifiers = properties?.subscriptionIdentifiers ?? [];
  if (identifiers.length > 1) throw new RangeError('there is more than one identifier');
}

function checkAuth({ reasonCode, properties }: AuthPacket, version: ProtocolVersion): void {
  if (version < 5) throw new RangeError('AUTH exists in 5.0 only');
  const isEmpty = reasonCode === 0 && properties === undefined;
  if (!isEmpty && properties?.authenticationMethod === undefined) {
    throw new RangeError('AUTH has no authenticationMethod');
  }
}

function checkReasonCodes(
  { type, reasonCodes }: SubackPacket | UnsubackPacket,
  version: ProtocolVersion,
): void {
  if (type === packetType.unsuback && version < 5) return;
  if (reasonCodes.length === 0) throw new RangeError('there must be a reason code per filter');
  for (const code of reasonCodes) checkReasonCode(type, code);
}

function checkReasonCode(type: PacketType, code: number): void {
  if (!isReasonCodeOf(type, code)) throw new RangeError(`${code} is no reason code of this packet`);
}
