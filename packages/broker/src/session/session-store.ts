/** The stored side of one session, as the session sees it. */
import type { StoredDelivery } from './delivery.ts';
import type { SessionQueue } from './session-queue.ts';

/** Upper bound on the messages in flight to a durable session, so that its mark fits. */
export const storedInflightMax = 4096;

export interface SessionStore {
  /** Identifies the session on disk. */
  readonly number: number;
  readonly queue: SessionQueue;
  /** No call of {@link settle} is pending. */
  readonly isSettled: boolean;
  /** Stores the session's progress and calls `then` once it is durable. */
  settle(then: () => void): void;
  /** Calls `then` once all earlier writes are durable. */
  afterSettled(then: () => void): void;
  /** The session has a new outlet. */
  attached(): void;
  /** The client has acknowledged or refused a message. */
  done(delivery: StoredDelivery): void;
  /** The client has sent PUBREC. Calls `then` once that is durable. */
  received(delivery: StoredDelivery, then: () => void): void;
  /** The client has sent PUBREL. Calls `then` once no crash can bring the identifier back. */
  releaseInbound(packetId: number, then: () => void): void;
}
