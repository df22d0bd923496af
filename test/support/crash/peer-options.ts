/** The options of a client in the crash test. */
import type { ProtocolVersion } from '@godwit/protocol';
import type { Clock } from '@godwit/runtime';
import type { Faults } from './faults.ts';

export interface PeerOptions {
  readonly clientId: string;
  readonly version: ProtocolVersion;
  /** 0: the session ends with each connection. */
  readonly expirySeconds: number;
  readonly clock: Clock;
  readonly faults: Faults;
  /** Upper bound on the client's unacknowledged PUBLISH packets. */
  readonly window?: number;
  /** How long the client waits before it acknowledges a message. */
  readonly ackDelayMs?: () => number;
  /** Whether the client connects again right after it has sent a PUBREL, and so repeats it. */
  readonly reconnects?: () => boolean;
  readonly onMessage?: (message: Arrived) => void;
  readonly will?: { topic: string; payload: Uint8Array; delaySeconds: number };
}

/** A message as the client's user sees it. */
export interface Arrived {
  readonly topic: string;
  /** A copy of the payload. */
  readonly payload: Buffer;
  readonly qos: number;
  readonly retain: boolean;
  readonly packetId: number;
  readonly messageExpiryInterval: number | undefined;
}
