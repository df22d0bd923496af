/**
 * Tells from a client's packets whether anybody waits for its next message to be stored. Such a
 * message must not wait for the pace of batches, because each delay would lower a rate.
 */

import type { QoS } from '@godwit/protocol';
import type { Clock } from '@godwit/runtime';

/** A message that comes this long after an acknowledgement or a request is no reaction to it. */
const reactionMs = 50;
/** A message is prompt if it follows an acknowledgement within this time. */
const promptMs = 2;
/** A client waits if it has sent only prompt messages for this many round trips. */
const promptRoundsMin = 4;
/** This many unacknowledged messages of one client are worth a batch of their own. */
const bulkCount = 16;

export class PublishHabit {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** The most messages of the client that have waited for the disk at the same time. */
  #window = 1;
  /** The client's last message has filled its window. */
  #isFull = false;
  /** The window was full at the last acknowledgement. A window that fills only once may be chance. */
  #wasFull = false;
  /** Monotonic time of the last acknowledgement that had waited for the disk. */
  #acknowledgedMs = Number.NEGATIVE_INFINITY;
  /** The client has been sent an acknowledgement since its last message. */
  #isNewRound = false;
  /** The latest round trips in a row in which all messages were prompt. */
  #promptRounds = 0;
  /** The messages that the client has been sent since it last published. */
  #newRequests = 0;
  /** The messages that the client has yet to publish, if it answers each of its latest requests. */
  #openRequests = 0;
  /** Monotonic time at which the client was sent the first of its latest requests. */
  #askedMs = Number.NEGATIVE_INFINITY;

  /** @param delivered the messages that the client has been sent so far */
  constructor(clock: Pick<Clock, 'monotonicMs'>, delivered: number) {
    this.#clock = clock;
    this.noteDeliveries(delivered);
  }

  /** Notes messages to the client. Any of them may be a request. */
  noteDeliveries(count: number): void {
    if (this.#newRequests === 0) this.#askedMs = this.#clock.monotonicMs();
    this.#newRequests += count;
  }

  /** Notes a PUBACK or PUBREC that has waited for the disk. */
  noteAcknowledgement(): void {
    this.#acknowledgedMs = this.#clock.monotonicMs();
    this.#isNewRound = true;
    this.#wasFull = this.#isFull;
  }

  /**
   * Notes a message from the client.
   * @param unacknowledged the client's earlier messages whose acknowledgements wait for the disk
   * @returns whether the message may wait for the pace
   */
  notePublish(qos: QoS, unacknowledged: number): boolean {
    const nowMs = this.#clock.monotonicMs();
    const isAnswer = this.#closesRequests() && nowMs - this.#askedMs < reactionMs;
    const isBlocked = qos > 0 && this.#blocks(qos, unacknowledged + 1, nowMs);
    return !isAnswer && !isBlocked;
  }

  /** Counts a message as an answer. @returns whether it answers the last open request */
  #closesRequests(): boolean {
    const open = this.#newRequests || this.#openRequests;
    this.#newRequests = 0;
    this.#openRequests = Math.max(0, open - 1);
    return open === 1;
  }

  /** Counts a message in flight. @returns whether the client now seems to wait for the disk */
  #blocks(qos: QoS, inFlight: number, nowMs: number): boolean {
    const pauseMs = nowMs - this.#acknowledgedMs;
    // With QoS 2, a message stays in the client's window after its PUBREC, so `inFlight` is too low.
    const isFullAgain = (this.#wasFull && inFlight === this.#window) || qos === 2;
    this.#isFull = inFlight >= this.#window;
    this.#window = Math.max(this.#window, inFlight);
    if (pauseMs >= promptMs) this.#promptRounds = 0;
    else if (this.#isNewRound) this.#promptRounds += 1;
    this.#isNewRound = false;
    if (isFullAgain && pauseMs < reactionMs) return true;
    return this.#promptRounds >= promptRoundsMin || inFlight >= bulkCount;
  }
}
