/** The facts about a message with RETAIN by which homes order it among the others of its topic. */
import { crc32 } from 'node:zlib';
import type { QoS } from '@godwit/protocol';
import type { Message } from '../../message/message.ts';

export interface Write {
  /** The home that accepted the message. */
  readonly home: string;
  /** When that home accepted the message, in mesh time. */
  readonly timeUs: number;
  /** When the message reached this home, in monotonic time. */
  readonly arrivedAtMs: number;
  readonly publisher: string;
  readonly qos: QoS;
  readonly isWill: boolean;
  /** A full disk has made the write overtake the earlier ones of its home. */
  readonly isAhead?: boolean;
  /** The result of {@link digestOf}. */
  readonly digest: number;
}

/** The digest of a deletion. */
export const noValue = 0;

/** A checksum of the payload. Only an empty payload has {@link noValue}. */
export function digestOf(message: Message): number {
  return message.payloadSize === 0 ? noValue : crc32(message.payload) | 0 || 1;
}
