/** Bounds the QoS 2 messages of a stored session that wait for PUBREL, so that its mark fits. */
import { ProtocolError, ReasonCode } from '@godwit/protocol';

/** Bytes of a progress mark that are left for its lists. */
const listBytes = 65_000;
/** Most bytes that one outbound message in flight adds to the mark. */
const bytesPerInflight = 12;
const bytesPerPacketId = 2;

/**
 * @param unreleased the session's QoS 2 messages that wait for PUBREL
 * @param inflightMax upper bound on messages in flight to the session
 * @throws ProtocolError 0x97 if the mark has no room for another packet identifier
 */
export function checkUnreleased(unreleased: number, inflightMax: number): void {
  if (unreleased * bytesPerPacketId + inflightMax * bytesPerInflight < listBytes) return;
  throw new ProtocolError(
    ReasonCode.quotaExceeded,
    `${unreleased} QoS 2 messages wait for PUBREL, which is the limit for a stored session`,
  );
}
