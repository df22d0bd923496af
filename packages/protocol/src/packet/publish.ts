/** PUBLISH: an application message, with all its fields decoded. The hot path uses PublishView. */
import { FieldReader } from './fields/field-reader.ts';
import type { FieldWriter } from './fields/field-writer.ts';
import { emptyTopicName } from './fields/topic-field.ts';
import type { ProtocolVersion, QoS } from './packet-type.ts';
import * as packetType from './packet-types.ts';
import type { PublishPacket, PublishProperties } from './packets.ts';
import {
  readProperties,
  readPropertiesToEnd,
  writeProperties,
} from './properties/property-codec.ts';
import { malformed, protocolViolation } from './protocol-error.ts';
import type { PublishParts } from './publish-frame.ts';

export function decodePublish(
  reader: FieldReader,
  header: number,
  version: ProtocolVersion,
): PublishPacket {
  const qos = (header >> 1) & 3;
  const dup = (header & 8) > 0;
  // [MQTT-3.3.1-2] [MQTT-3.3.1-4]
  if (qos === 3 || (dup && qos === 0)) throw malformed('QoS');
  const topic = reader.topicName();
  const packetId = qos === 0 ? 0 : reader.packetId();
  const properties = version === 5 ? readProperties(reader, packetType.publish) : undefined;
  if (topic === '') {
    if (version < 5) throw emptyTopicName();
    // section 3.3.2.1
    if (properties?.topicAlias === undefined) throw protocolViolation('no topic');
  }
  const packet: PublishPacket = {
    type: packetType.publish,
    topic,
    payload: reader.view(reader.end - reader.at),
    qos: qos as QoS,
    retain: (header & 1) > 0,
    dup,
    packetId,
  };
  if (properties !== undefined) packet.properties = properties;
  return packet;
}

/**
 * Decodes the properties of a PUBLISH whose parts are known.
 * @returns undefined when there are none
 */
export function decodePublishProperties(
  parts: Pick<PublishParts, 'bytes' | 'propertiesStart' | 'propertiesEnd'>,
): PublishProperties | undefined {
  const { bytes, propertiesStart, propertiesEnd } = parts;
  if (propertiesStart === propertiesEnd) return undefined;
  const reader = new FieldReader(bytes, propertiesStart, propertiesEnd);
  return readPropertiesToEnd(reader, packetType.publish);
}

/** Writes all but the payload. @returns the flags of the fixed header */
export function writePublish(
  writer: FieldWriter,
  packet: PublishPacket,
  version: ProtocolVersion,
): number {
  writer.string(packet.topic);
  if (packet.qos > 0) writer.integer('packetId', packet.packetId, 2, 1);
  if (version === 5) writeProperties(writer, packet.properties, packet.type);
  return (packet.dup ? 8 : 0) | (packet.qos << 1) | (packet.retain ? 1 : 0);
}
