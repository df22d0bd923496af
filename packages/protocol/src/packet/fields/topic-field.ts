/** Topic names as fields of a packet: PUBLISH, the will, Response Topic. Filters are not here. */
import { ProtocolError } from '../protocol-error.ts';
import { topicNameInvalid } from '../reasons.ts';

const plus = 0x2b;
const hash = 0x23;

/** Whether `bytes[start..end)` holds `+` or `#`. */
export function containsWildcard(bytes: Uint8Array, start: number, end: number): boolean {
  for (let at = start; at < end; at += 1) {
    const byte = bytes[at];
    if (byte === plus || byte === hash) return true;
  }
  return false;
}

export function hasWildcard(topic: string): boolean {
  return /[+#]/.test(topic);
}

/** [MQTT-4.7.3-1] a topic name has at least one character. */
export function emptyTopicName(): ProtocolError {
  return new ProtocolError(topicNameInvalid, 'topic name is empty');
}

/** @throws RangeError when it is empty, has a wildcard, or has no form on the wire */
export function checkTopicName(topic: string): void {
  if (!/^[^+#\0\ud800-\udfff]+$/u.test(topic)) {
    throw new RangeError(`not a topic name: ${JSON.stringify(topic)}`);
  }
}
