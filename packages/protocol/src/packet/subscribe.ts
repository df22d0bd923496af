/** SUBSCRIBE and UNSUBSCRIBE: filters, and how their messages shall be delivered. */
import type { FieldReader } from './fields/field-reader.ts';
import { checkInteger, type FieldWriter } from './fields/field-writer.ts';
import type { ProtocolVersion, QoS } from './packet-type.ts';
import * as packetType from './packet-types.ts';
import type { SubscribePacket, SubscriptionRequest, UnsubscribePacket } from './packets.ts';
import { readProperties, writeProperties } from './properties/property-codec.ts';
import { malformed, protocolViolation } from './protocol-error.ts';

export function decodeSubscribe(reader: FieldReader, version: ProtocolVersion): SubscribePacket {
  const packetId = reader.packetId();
  const properties = version === 5 ? readProperties(reader, packetType.subscribe) : undefined;
  // [MQTT-3.8.3-2], in 3.1.1 [MQTT-3.8.3-3]
  if (!reader.hasMore) throw protocolViolation('SUBSCRIBE has no filter');
  const subscriptions: SubscriptionRequest[] = [];
  while (reader.hasMore) subscriptions.push(readSubscription(reader, version));
  const packet: SubscribePacket = { type: packetType.subscribe, packetId, subscriptions };
  if (properties !== undefined) packet.properties = properties;
  return packet;
}

/**
 * Options: bits 1-0 QoS, 2 No Local, 3 Retain As Published, 5-4 Retain Handling, 7-6 reserved; in
 * 3.x all but the QoS is reserved.
 */
function readSubscription(reader: FieldReader, version: ProtocolVersion): SubscriptionRequest {
  const filter = reader.string();
  const options = reader.integer(1);
  const qos = options & 3;
  const retainHandling = (options >> 4) & 3;
  if (version !== 5) {
    // [MQTT-3.8.3-4] of 3.1.1
    if (options > 2) throw malformed('SUBSCRIBE has reserved bits or QoS 3');
  } else {
    if (options > 0x3f) throw malformed('SUBSCRIBE has reserved bits'); // [MQTT-3.8.3-5]
    // section 3.8.3.1 names both a protocol error
    if (qos === 3) throw protocolViolation('SUBSCRIBE has QoS 3');
    if (retainHandling === 3) throw protocolViolation('SUBSCRIBE has Retain Handling 3');
  }
  const noLocal = (options & 0x04) !== 0;
  // [MQTT-3.8.3-4]
  if (noLocal && filter.startsWith('$share/')) {
    throw protocolViolation('SUBSCRIBE has No Local on a shared subscription');
  }
  return {
    filter,
    qos: qos as QoS,
    noLocal,
    retainAsPublished: (options & 0x08) !== 0,
    retainHandling: retainHandling as 0 | 1 | 2,
  };
}

export function decodeUnsubscribe(
  reader: FieldReader,
  version: ProtocolVersion,
): UnsubscribePacket {
  const packetId = reader.packetId();
  const properties = version === 5 ? readProperties(reader, packetType.unsubscribe) : undefined;
  // [MQTT-3.10.3-2]
  if (!reader.hasMore) throw protocolViolation('UNSUBSCRIBE has no filter');
  const filters: string[] = [];
  while (reader.hasMore) filters.push(reader.string());
  const packet: UnsubscribePacket = { type: packetType.unsubscribe, packetId, filters };
  if (properties !== undefined) packet.properties = properties;
  return packet;
}

/** Writes all but the fixed header. @throws RangeError for what is out of range */
export function writeSubscribe(
  writer: FieldWriter,
  packet: SubscribePacket | UnsubscribePacket,
  version: ProtocolVersion,
): void {
  writer.integer('packetId', packet.packetId, 2, 1);
  if (version === 5) writeProperties(writer, packet.properties, packet.type);
  const isSubscribe = packet.type === packetType.subscribe;
  const requests = isSubscribe ? packet.subscriptions : packet.filters;
  for (const request of requests) {
    if (typeof request === 'string') writer.string(request);
    else {
      writer.string(request.filter);
      writer.integer('', optionsOf(request) & (version === 5 ? 0x3f : 3), 1);
    }
  }
}

function optionsOf(request: SubscriptionRequest): number {
  const { filter, qos, noLocal, retainAsPublished, retainHandling } = request;
  checkInteger('qos', qos, 0, 2);
  checkInteger('retainHandling', retainHandling, 0, 2);
  if (noLocal && filter.startsWith('$share/')) {
    throw new RangeError('noLocal is set on a shared subscription');
  }
  return qos | (noLocal ? 4 : 0) | (retainAsPublished ? 8 : 0) | (retainHandling << 4);
}
