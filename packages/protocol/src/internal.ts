/** Names for Godwit's own packages. They may change in any release. */

export { InboundAliases } from './flow/inbound-aliases.ts';
export { InboundWindow } from './flow/inbound-window.ts';
export { keepAliveGraceTicks, serverKeepAlive } from './flow/keep-alive.ts';
export { OutboundAliases } from './flow/outbound-aliases.ts';
export { OutboundState, OutboundWindow } from './flow/outbound-window.ts';
export { writeAcknowledgement, writeAcknowledgementReason } from './packet/acknowledgement.ts';
export { copyBytes } from './packet/fields/copy-bytes.ts';
export {
  variableByteIntegerLength,
  writeVariableByteInteger,
} from './packet/fields/field-writer.ts';
export { decodeUtf8, utf8Decoder, utf8Length, writeUtf8 } from './packet/fields/utf8.ts';
export { decodePublishProperties } from './packet/publish.ts';
export { packetIdOffset, publishFrameSize, writePublishHead } from './packet/publish-frame.ts';
export { PublishView } from './packet/publish-view.ts';
export { isReasonCodeOf } from './packet/reason-list.ts';
export { validateTopicName } from './topic/topic-name.ts';
