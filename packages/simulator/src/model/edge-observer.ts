/** The events of one connection that a model checks. */
import type { Packet } from '@godwit/protocol';

/** Observes a connection's packets. Nothing is reported after the close. */
export interface EdgeObserver {
  received(packet: Packet): void;
  /** @param heldMs how long it may have waited in the broker for the network */
  sent(packet: Packet, size: number, heldMs: number): void;
  /** The received or sent bytes are not valid MQTT. */
  garbled(isSent: boolean, reason: string): void;
  /** @param blockedMs how long the broker's last write has been waiting for the network */
  closed(blockedMs: number): void;
}
