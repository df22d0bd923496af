/** A client whose PUBLISH is acknowledged only once the message is durable. */
import type { PacketType } from '@godwit/protocol';

export type AnswerType = typeof PacketType.puback | typeof PacketType.pubrec;

export interface Publisher {
  /** Acknowledges a PUBLISH that did not have to wait. */
  answer(type: AnswerType, packetId: number, reasonCode: number): void;
  /** One more acknowledgement waits for the disk. {@link answerDeferred} follows for each. */
  deferAnswer(): void;
  /** Sends an acknowledgement that has waited, unless the client has left. */
  answerDeferred(type: AnswerType, packetId: number, reasonCode: number): void;
}
