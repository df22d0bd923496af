/** Judges a packet by its first bytes, so that a refused packet need not be buffered. */
import { PacketType } from '@godwit/protocol';

/** A PUBLISH whose payload is discarded as it arrives. */
export interface SkippedPublish {
  /** The packet with an empty payload. */
  readonly packet: Uint8Array;
  readonly payloadBytes: number;
  /** Bytes of the payload that have not arrived yet. */
  missingBytes: number;
}

/** The size that a packet announces; infinite while its fixed header is incomplete. */
export function announcedBytes(start: Uint8Array): number {
  return blockAt(start, 1).end;
}

/** @returns null unless `start` shows a PUBLISH whose payload exceeds `payloadBytesMax` */
export function oversizedPublish(
  start: Uint8Array,
  isMqtt5: boolean,
  payloadBytesMax: number,
): SkippedPublish | null {
  const { first, end } = blockAt(start, 1);
  if (start[0] >> 4 !== PacketType.publish || first + 2 > start.length) return null;
  const hasPacketId = (start[0] & 0x06) !== 0;
  const idEnd = first + 2 + ((start[first] << 8) | start[first + 1]) + (hasPacketId ? 2 : 0);
  const payloadStart = isMqtt5 ? blockAt(start, idEnd).end : idEnd;
  if (payloadStart > start.length || end - payloadStart <= payloadBytesMax) return null;
  const header = [start[0]];
  for (let rest = payloadStart - first; rest > 0; rest >>= 7) {
    header.push(rest > 0x7f ? (rest & 0x7f) | 0x80 : rest);
  }
  const packet = Buffer.concat([Uint8Array.from(header), start.subarray(first, payloadStart)]);
  return { packet, payloadBytes: end - payloadStart, missingBytes: end - start.length };
}

/** The range whose length stands at `at` as a Variable Byte Integer; infinite if that is incomplete. */
function blockAt(bytes: Uint8Array, at: number): { first: number; end: number } {
  let length = 0;
  for (let i = 0; i < 4 && at + i < bytes.length; i += 1) {
    length |= (bytes[at + i] & 0x7f) << (7 * i);
    if (bytes[at + i] < 0x80) return { first: at + i + 1, end: at + i + 1 + length };
  }
  return { first: Number.POSITIVE_INFINITY, end: Number.POSITIVE_INFINITY };
}
