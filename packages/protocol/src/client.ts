/** The part of the protocol that clients need. It omits the server's half, to load faster. */
export {
  type ClientPacket,
  decodeServerPacket,
  encodeClientPacket,
  type ServerPacket,
} from './packet/client-codec.ts';
export { checkInteger } from './packet/fields/field-writer.ts';
export { checkTopicName, hasWildcard } from './packet/fields/topic-field.ts';
export { fixedHeaderEnd, remainingLength } from './packet/frame.ts';
export { PacketType, type ProtocolVersion, type QoS } from './packet/packet-type.ts';
export type {
  AcknowledgementPacket,
  AuthPacket,
  AuthProperties,
  ConnackPacket,
  ConnectPacket,
  DisconnectPacket,
  PublishPacket,
  PublishProperties,
  SubackPacket,
  SubscribePacket,
  SubscriptionRequest,
  UnsubackPacket,
  UnsubscribePacket,
  Will,
} from './packet/packets.ts';
export type { Properties, UserProperty } from './packet/properties/property.ts';
export { ProtocolError, protocolViolation } from './packet/protocol-error.ts';
export { reasonCodeName } from './packet/reason-code-name.ts';
export { isReasonCodeOf } from './packet/reason-list.ts';
export {
  continueAuthentication,
  implementationSpecificError,
  noMatchingSubscribers,
  packetIdentifierNotFound,
  payloadFormatInvalid,
  reAuthenticate,
  receiveMaximumExceeded,
  serverMoved,
  topicAliasInvalid,
  unspecifiedError,
  useAnotherServer,
} from './packet/reasons.ts';
export { filterForm, parseTopicFilter } from './topic/topic-filter.ts';
export { isValidTopicName } from './topic/topic-name.ts';
