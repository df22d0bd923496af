/** Handles PUBACK, PUBREC, PUBREL and PUBCOMP from a client. */
import { type AcknowledgementPacket, decodePacket, PacketType, ReasonCode } from '@godwit/protocol';
import type { Connection } from '../connection/connection.ts';
import { onPuback, onPubcomp, onPubrec } from '../session/acknowledgements.ts';
import type { Session } from '../session/session.ts';

/** Handles the connection's current packet, an acknowledgement of `type`. */
export function onAcknowledgement(
  connection: Connection,
  type: AcknowledgementPacket['type'],
): void {
  const { reader, version } = connection;
  const { bytes, bodyStart, end } = reader;
  let packetId = 0;
  let reasonCode = 0;
  let properties: AcknowledgementPacket['properties'];
  if (end - bodyStart === 2) packetId = (bytes[bodyStart] << 8) | bytes[bodyStart + 1];
  // The codec decodes the long form, and rejects a packet identifier of 0.
  if (packetId === 0) {
    const packet = decodePacket(bytes, reader.header, bodyStart, end, version);
    ({ packetId, reasonCode, properties } = packet as AcknowledgementPacket);
  }
  const session = connection.session!;
  switch (type) {
    case PacketType.puback:
      onPuback(session, packetId, reasonCode, properties);
      break;
    case PacketType.pubrec:
      onPubrec(session, packetId, reasonCode);
      break;
    case PacketType.pubrel:
      onPubrel(connection, session, packetId);
      break;
    default:
      onPubcomp(session, packetId);
  }
}

/** Answers with PUBCOMP, which reports an unknown packet identifier. [MQTT-4.3.3-11] */
function onPubrel(connection: Connection, session: Session, packetId: number): void {
  const { durable } = session;
  const isKnown = session.inbound.release(packetId);
  const reasonCode = isKnown ? ReasonCode.success : ReasonCode.packetIdentifierNotFound;
  const complete = (): void => connection.acknowledge(PacketType.pubcomp, packetId, reasonCode);
  if (durable === null) complete();
  else {
    // PUBCOMP waits for the disk, or a new message with this identifier could pass for a duplicate.
    durable.releaseInbound(packetId, () => {
      if (session.outlet === connection) complete();
    });
  }
}
