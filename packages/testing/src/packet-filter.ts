/** Selects packets by client, type and topic. */
import { type Packet, PacketType, topicMatchesFilter } from '@godwit/protocol';

/** A packet type, such as `publish`, `puback` or `connect`. */
export type PacketName = keyof typeof PacketType;

/** A packet must match every given field. */
export interface PacketFilter {
  /** Client identifier of the client that sent the packet. */
  readonly from?: string;
  /** Client identifier of the packet's receiver. */
  readonly to?: string;
  readonly type?: PacketName;
  /** A topic filter that the topic of a PUBLISH matches, or that a SUBSCRIBE or UNSUBSCRIBE has. */
  readonly topic?: string;
}

/** A packet on its way. */
export interface PassingPacket {
  readonly clientId: string;
  readonly direction: 'toBroker' | 'toClient';
  /** The decoded packet; null if the bytes are not MQTT. */
  readonly packet: Packet | null;
  /** The topic of a PUBLISH, with any topic alias resolved. */
  readonly topic: string | undefined;
}

export function matchesFilter(filter: PacketFilter, passing: PassingPacket): boolean {
  const { from, to, type, topic } = filter;
  const { direction, clientId, packet } = passing;
  if (from !== undefined && !(direction === 'toBroker' && from === clientId)) return false;
  if (to !== undefined && !(direction === 'toClient' && to === clientId)) return false;
  if (type !== undefined && packet?.type !== PacketType[type]) return false;
  return topic === undefined || hasTopic(passing, topic);
}

function hasTopic({ packet, topic }: PassingPacket, filter: string): boolean {
  if (topic !== undefined) return topicMatchesFilter(topic, filter);
  if (packet?.type === PacketType.subscribe) {
    return packet.subscriptions.some(subscription => subscription.filter === filter);
  }
  return packet?.type === PacketType.unsubscribe && packet.filters.includes(filter);
}

/** `PUBLISH from lamp on home/#`, for messages. */
export function describeFilter({ from, to, type, topic }: PacketFilter): string {
  return [
    type?.toUpperCase() ?? 'packet',
    ...(from === undefined ? [] : [`from ${from}`]),
    ...(to === undefined ? [] : [`to ${to}`]),
    ...(topic === undefined ? [] : [`on ${topic}`]),
  ].join(' ');
}
