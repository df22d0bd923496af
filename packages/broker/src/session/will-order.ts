/**
 * Keeps a client's will ahead of what that client publishes after it has reconnected. Otherwise a
 * QoS 0 "online" could overtake a QoS 1 "offline", and a connected device would count as gone.
 */
import { BoundedMap } from '@godwit/runtime/internal';
import type { SessionQueue } from './session-queue.ts';

/** Upper bound on the remembered clients, and on the remembered topics. The oldest go first. */
const keysMax = 100_000;

/** The clients and topics of the wills that had to wait in a backlog, for all sessions together. */
export class QueuedWills {
  #lastNumber = 0;
  /** The number of the latest will, by client identifier and by topic. */
  readonly #byClient = new BoundedMap<string, number>(keysMax);
  readonly #byTopic = new BoundedMap<string, number>(keysMax);

  /** @returns the will's number; later wills have higher numbers */
  add(clientId: string, topic: string): number {
    this.#lastNumber += 1;
    this.#byClient.set(clientId, this.#lastNumber);
    this.#byTopic.set(topic, this.#lastNumber);
    return this.#lastNumber;
  }

  /** Whether the client or the topic has had a will with this number or a higher one. */
  hasSince(number: number, clientId: string, topic: string): boolean {
    return Math.max(this.#byClient.get(clientId) ?? 0, this.#byTopic.get(topic) ?? 0) >= number;
  }
}

/** The part of one session's queue that holds wills, or messages that must follow them. */
export class WillBacklog {
  /** The `QueuedWills` number of the first will. */
  readonly since: number;
  readonly #queue: SessionQueue;
  /** The queue's `added` after the last message of the backlog. */
  #end = 0;
  /**
   * The topics of the QoS 0 messages that wait in the backlog. Later messages on them must wait too,
   * also those from another home, which name no publisher.
   */
  readonly topics: Set<string> = new Set();

  constructor(queue: SessionQueue, since: number) {
    this.#queue = queue;
    this.since = since;
  }

  /** Whether all messages of the backlog have left the queue. */
  get isOver(): boolean {
    return this.#queue.added - this.#queue.length >= this.#end;
  }

  /** Whether the queue stays at most half full, so that QoS 0 leaves room for QoS 1 and 2. */
  hasSpareRoom(size: number): boolean {
    const queue = this.#queue;
    const isHalfEmpty =
      2 * queue.length < queue.messagesMax && 2 * (queue.bytes + size) <= queue.bytesMax;
    return isHalfEmpty && queue.hasRoomFor(size);
  }

  /** Makes the backlog reach to the present end of the queue. */
  extend(): void {
    this.#end = this.#queue.added;
  }
}
