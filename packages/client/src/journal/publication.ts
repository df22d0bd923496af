/** A published message with its delivery state and its pending call. */

import type { AcknowledgementPacket, PublishPacket } from '@godwit/protocol/internal/client';
import type { Timer } from '@godwit/runtime';
import type { PublishResult, Until } from '../call-options.ts';
import type { Line } from '../line.ts';

/** The pending `publish` call. */
interface Waiter {
  resolve(result: PublishResult): void;
  reject(error: unknown): void;
}

export const success: PublishResult = { reasonCode: 0 };

export class Publication {
  declare readonly packet: PublishPacket;
  /** When the message expires, on the monotonic clock; Infinity for never. */
  declare readonly expiresAt: number;
  declare readonly until: Until;
  /** The pending call; undefined once the caller has given up. */
  declare waiter: Waiter | undefined;
  /** Whether the message was ever sent, so that the server may have it. */
  wasSent = false;
  /** The queue that holds the message now. */
  line: Line<Publication> | undefined;
  previous: Publication | undefined;
  next: Publication | undefined;
  /** Fails the message if it expires while waiting. */
  timer: Timer | undefined;
  /** The position among the client's calls; see `CallOrder`. */
  turn = 0;
  isSettled = false;
  /** Whether `publish` has already resolved. A failure then raises 'undelivered'. */
  isAnswered = false;
  /** The position in the store's log, from 1; 0 if the message is not stored. */
  sequence = 0;
  /** The PUBREC of a QoS 2 message. It carries the result; PUBCOMP only confirms it. */
  received: AcknowledgementPacket | undefined;

  constructor(packet: PublishPacket, expiresAt: number, until: Until, waiter?: Waiter) {
    this.packet = packet;
    this.expiresAt = expiresAt;
    this.until = until;
    this.waiter = waiter;
  }

  /** Approximate bytes of topic and payload. */
  get size(): number {
    return this.packet.topic.length + this.packet.payload.length;
  }

  /** A copy without a caller, with which another engine can finish this message's exchange. */
  copyInFlight(): Publication {
    const copy = new Publication({ ...this.packet }, this.expiresAt, this.until);
    copy.wasSent = true;
    copy.received = this.received;
    return copy;
  }

  /** Resolves `publish` before the exchange has ended. */
  answer(): void {
    if (this.isSettled) return;
    this.isAnswered = true;
    this.waiter?.resolve(success);
  }
}
