/**
 * What one session is to get with QoS 1 and 2, until its client has it. There are two kinds:
 * `MemoryQueue`, and `StoredQueue` for what outlives the broker.
 */
import type { Connection } from '../connection/connection.ts';
import type { Message } from '../message/message.ts';
import type { Outcome } from './outcome.ts';

export interface SessionQueue {
  /** Messages that wait to be sent, and their bytes. */
  readonly length: number;
  readonly bytes: number;
  /** Current upper bounds on `length` and `bytes`. */
  readonly messagesMax: number;
  readonly bytesMax: number;
  /** Whether a message of this size could be sent or wait. */
  hasRoomFor(size: number): boolean;
  /**
   * Sends `message` now, or keeps it until it can be sent, or tells why not: nothing is counted.
   * @param identifiers encoded Subscription Identifiers, or null
   * @param share the shared filter it comes by, or null
   */
  take(
    message: Message,
    qos: 1 | 2,
    retain: boolean,
    identifiers: Uint8Array | null,
    share: string | null,
  ): Outcome;
  /** Gives up the oldest message that waits. @returns false when none does that could be given up */
  dropOldest(): boolean;
  /** Sends what waits, as far as the client takes it. */
  pump(connection: Connection): void;
  /** Sends again what an earlier connection left in flight. @returns false while it has to wait */
  resend(connection: Connection): boolean;
}
