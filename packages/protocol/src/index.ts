export { InboundAliases } from './flow/inbound-aliases.ts';
export { InboundWindow } from './flow/inbound-window.ts';
export { isKeepAliveOver, keepAliveGraceTicks, serverKeepAlive } from './flow/keep-alive.ts';
export { OutboundAliases } from './flow/outbound-aliases.ts';
export { type InflightState, OutboundState, OutboundWindow } from './flow/outbound-window.ts';
export {
  writeAcknowledgement,
  writeAcknowledgementReason,
} from './packet/acknowledgement.ts';
export {
  type ClientPacket,
  decodeServerPacket,
  encodeClientPacket,
  type ServerPacket,
} from './packet/client-codec.ts';
export { copyBytes } from './packet/fields/copy-bytes.ts';
export {
  variableByteIntegerLength,
  writeVariableByteInteger,
} from './packet/fields/field-writer.ts';
export { decodeUtf8, utf8Length, validateUtf8, writeUtf8 } from './packet/fields/utf8.ts';
export { type FrameMemory, FrameReader } from './packet/frame.ts';
export { decodePacket, encodePacket, type Packet } from './packet/packet.ts';
export { PacketType, type ProtocolVersion, type QoS } from './packet/packet-type.ts';
export type {
  AcknowledgementPacket,
  AcknowledgementProperties,
  AuthPacket,
  AuthProperties,
  ConnackPacket,
  ConnackProperties,
  ConnectPacket,
  ConnectProperties,
  DisconnectPacket,
  DisconnectProperties,
  PingPacket,
  PublishPacket,
  PublishProperties,
  SubackPacket,
  SubackProperties,
  SubscribePacket,
  SubscribeProperties,
  SubscriptionRequest,
  UnsubackPacket,
  UnsubackProperties,
  UnsubscribePacket,
  UnsubscribeProperties,
  Will,
  WillProperties,
} from './packet/packets.ts';
export type { Properties, UserProperty } from './packet/properties/property.ts';
export { ProtocolError } from './packet/protocol-error.ts';
export { decodePublishProperties } from './packet/publish.ts';
export {
  type PublishParts,
  packetIdOffset,
  publishFrameSize,
  writePublishHead,
} from './packet/publish-frame.ts';
export { PublishView } from './packet/publish-view.ts';
export { ReasonCode } from './packet/reason-code.ts';
export { reasonCodeName, reasonCodeText } from './packet/reason-code-name.ts';
export { isReasonCodeOf } from './packet/reason-list.ts';
export { saslPrep } from './sasl/sasl-prep.ts';
export { FilterTree } from './topic/filter-tree.ts';
export { type ParsedFilter, parseTopicFilter, topicMatchesFilter } from './topic/topic-filter.ts';
export { isValidTopicName, validateTopicName } from './topic/topic-name.ts';
