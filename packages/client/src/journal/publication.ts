/** One published message on its way: what it is, how far it has come, and who waits for it. */

import type { AcknowledgementPacket, PublishPacket } from '@godwit/protocol/client';
import type { Timer } from '@godwit/runtime';
import type { PublishResult, Until } from '../call-options.ts';
import type { Line } from '../line.ts';

/** The calls that wait for it. */
interface Waiter {
  resolve(result: PublishResult): void;
  reject(error: unknown): void;
}

export const success: PublishResult = { reasonCode: 0 };

export class Publication {
  declare readonly packet: PublishPacket;
  /** When its lifetime ends, on the monotonic clock; Infinity where it has no end. */
  declare readonly expiresAt: number;
  declare readonly until: Until;
  /** Undefined when nobody waits for it any longer. */
  declare waiter: Waiter | undefined;
  /** It was sent on some connection: the server may have it. */
  wasSent = false;
  /** Where it waits, or is on its way on this connection. */
  line: Line<Publication> | undefined;
  /** For when it waits too long. */
  timer: Timer | undefined;
  isSettled = false;
  /** Its promise is resolved: what becomes of it is told otherwise. */
  isAnswered = false;
  /** Its place in the store's log, from 1 on; 0 while it is not in there. */
  sequence = 0;
  /** PUBREC of a QoS 2 message: the server's word on it, which PUBCOMP only confirms. */
  received: AcknowledgementPacket | undefined;

  constructor(packet: PublishPacket, expiresAt: number, until: Until, waiter?: Waiter) {
    this.packet = packet;
    this.expiresAt = expiresAt;
    this.until = until;
    this.waiter = waiter;
  }

  /** Bytes of topic and payload, near enough. */
  get size(): number {
    return this.packet.topic.length + this.packet.payload.length;
  }

  /** Its caller has waited long enough. */
  answer(): void {
    if (this.isSettled) return;
    this.isAnswered = true;
    this.waiter?.resolve(success);
  }
}
