/** The way from a session to its client. A session never sees sockets or encoded packets. */

import type { AcknowledgementPacket, QoS } from '@godwit/protocol';
import type { Message } from '../message/message.ts';
import type { PublishRun } from '../message/publish-run.ts';
import type { RefusedClient } from '../refusals/refusal-log.ts';

export interface Outlet {
  readonly client?: RefusedClient;
  /** Why the connection has ended, once it has. */
  readonly reasonCode?: number;
  /** The client speaks MQTT 5.0. */
  readonly isMqtt5: boolean;
  /** Ticks of silence that the client's Keep Alive allows; 0: it has none. */
  readonly allowedTicks?: number;
  /** The client is told who published each message. */
  readonly showsOrigin?: boolean;
  /** Too much is unsent. The outlet calls `Session.advance` when it has room again. */
  readonly isFull: boolean;
  /** Set while a SUBSCRIBE or UNSUBSCRIBE waits for its answer. */
  readonly openRequests?: { readonly answered: Promise<void> } | null;
  /** Asks whether the client would be granted a subscription. A hook that fails counts as no. */
  maySubscribe?(filter: string, qos: QoS): Promise<boolean>;
  /** Whether the client's queued messages wait for a right that has gone. */
  waitsForRight?(): boolean;
  /**
   * Sends one message.
   * @param header the first byte of the PUBLISH, from `publishHeader`
   * @param packetId 0 for QoS 0
   * @param identifiers encoded Subscription Identifiers, or null
   * @returns false if the packet is too large for the client and was not sent
   */
  publish(
    message: Message,
    header: number,
    packetId: number,
    identifiers: Uint8Array | null,
  ): boolean;
  /** Whether a message is within the client's Maximum Packet Size, so that {@link publish} sends it. */
  fits?(message: Message, qos: QoS, identifiers: Uint8Array | null): boolean;
  /** Whether the client can read the packets of a run in their present format. */
  understands(run: PublishRun): boolean;
  hasRoomFor(bytes: number): boolean;
  /** Sends a run that the client understands. `packetIds` is ignored for QoS 0. */
  publishRun(run: PublishRun, packetIds: Uint16Array): void;
  acknowledge(type: AcknowledgementPacket['type'], packetId: number, reasonCode: number): void;
  /** Tells the operator the cause of the `disconnect` that follows. */
  explainEnd?(cause: 'unanswered_jobs', detail: string): void;
  disconnect(reasonCode: number): void;
}
