/** Encodes the first byte of a PUBLISH packet. */
import type { QoS } from '@godwit/protocol';

export function publishHeader(qos: QoS, retain: boolean, dup: boolean): number {
  return 0x30 | (dup ? 8 : 0) | (qos << 1) | (retain ? 1 : 0);
}
