/** The events of one connection that a model checks. */
import type { Packet } from '@godwit/protocol';

/** Hears what passes. Of a connection that is closed nothing more is heard. */
export interface EdgeObserver {
  received(packet: Packet): void;
  /** @param heldMs how long it may have waited in the broker for the network */
  sent(packet: Packet, size: number, heldMs: number): void;
  /** What came, or went, is no MQTT. */
  garbled(isSent: boolean, reason: string): void;
  closed(): void;
}
