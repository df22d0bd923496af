/** Applies a client's acknowledgements to the messages that its session has in flight. */
import { type AcknowledgementPacket, PacketType, ReasonCode } from '@godwit/protocol';
import { OutboundState } from '@godwit/protocol/internal';
import type { Delivery, StoredDelivery } from './delivery.ts';
import type { Session } from './session.ts';

/** Ends the delivery of a QoS 1 message. */
export function onPuback(
  session: Session,
  packetId: number,
  reasonCode = 0,
  properties?: AcknowledgementPacket['properties'],
): void {
  const { outbound, durable } = session;
  const delivery = outbound.messageOf(packetId);
  if (!outbound.acknowledge(packetId)) return;
  finished(session, packetId);
  if (durable !== null) durable.done(delivery as StoredDelivery);
  else if (delivery !== undefined) {
    session.queue.settled?.(delivery);
    const { message, groupFilter } = delivery as Delivery;
    if (groupFilter !== null) session.context.homes?.acknowledged(message, groupFilter);
  }
  if (session.feeds !== null) {
    const key = durable === null ? packetId : (delivery as StoredDelivery).number;
    session.feeds.acknowledged(key, reasonCode, properties);
  }
  session.advance();
}

/** Sends PUBREL, or ends the delivery if the code is 0x80 or above. */
export function onPubrec(session: Session, packetId: number, reasonCode: number): void {
  const { outbound, durable, outlet } = session;
  const delivery = outbound.messageOf(packetId);
  const isNew = outbound.stateOf(packetId) === OutboundState.awaitingPubrec;
  if (!outbound.received(packetId, reasonCode)) {
    if (reasonCode < 0x80) {
      const notFound = ReasonCode.packetIdentifierNotFound;
      outlet!.acknowledge(PacketType.pubrel, packetId, notFound);
    }
    return;
  }
  // [MQTT-4.4.0-2]
  if (reasonCode >= 0x80) {
    session.queue.settled?.(delivery);
    durable?.done(delivery as StoredDelivery);
    finished(session, packetId);
    session.advance();
    return;
  }
  // [MQTT-4.3.3-4]
  const release = (): void => outlet!.acknowledge(PacketType.pubrel, packetId, 0);
  if (durable === null || (!isNew && durable.isSettled)) release();
  else {
    durable.received(delivery as StoredDelivery, () => {
      if (session.outlet === outlet) release();
    });
  }
}

/** Ends the delivery of a QoS 2 message. */
export function onPubcomp(session: Session, packetId: number): void {
  const { outbound, durable } = session;
  const delivery = outbound.messageOf(packetId);
  if (!outbound.complete(packetId)) return;
  finished(session, packetId);
  session.queue.settled?.(delivery);
  durable?.done(delivery as StoredDelivery);
  session.advance();
}

function finished(session: Session, packetId: number): void {
  session.pace?.acknowledged();
  session.worker?.acknowledged(packetId);
}
