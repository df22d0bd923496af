/** The answer that refuses a packet of a client, as a broker would give it. */
import { type Packet, PacketType, type ReasonCode } from '@godwit/protocol';

export interface RefusalAnswer {
  /** Null where the protocol has no answer: a PUBLISH of QoS 0. */
  readonly answer: Packet | null;
  /** Whether the connection closes after the answer. */
  readonly isLast: boolean;
}

/** @throws TypeError for a packet that cannot be refused */
export function refusalOf(packet: Packet | null, reasonCode: ReasonCode): RefusalAnswer {
  switch (packet?.type) {
    case PacketType.connect:
      return {
        answer: { type: PacketType.connack, sessionPresent: false, reasonCode },
        isLast: true,
      };
    case PacketType.publish: {
      const { qos, packetId } = packet;
      const type = qos === 1 ? PacketType.puback : PacketType.pubrec;
      return { answer: qos === 0 ? null : { type, packetId, reasonCode }, isLast: false };
    }
    case PacketType.subscribe: {
      const { packetId, subscriptions } = packet;
      const reasonCodes = subscriptions.map(() => reasonCode);
      return { answer: { type: PacketType.suback, packetId, reasonCodes }, isLast: false };
    }
    default:
      throw new TypeError('only CONNECT, PUBLISH and SUBSCRIBE can be refused');
  }
}
