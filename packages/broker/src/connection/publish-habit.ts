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
/** A round trip is steady if the client's pause differs from its usual pause by less than this. */
const jitterMs = 2;
/** After this many steady round trips of the same size, that size counts as the client's window. */
const steadyRoundsMin = 16;
/** The steady round trips that one unsteady round trip cancels. */
const unsteadyCost = 4;
/** This many unacknowledged messages of one client are worth a batch of their own. */
const bulkCount = 16;
/** A client with more unanswered deliveries than this mostly consumes messages. */
const unansweredMax = 32;

export class PublishHabit {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** The messages in flight after the client's last message; 0 once an acknowledgement follows. */
  #inFlight = 0;
  /** The most messages that the client has had in flight. */
  #inFlightMax = 1;
  /** The messages in flight at which the client stopped in its last round trip. */
  #stoppedAt = 1;
  /** The steady round trips since `#stoppedAt` last changed, less the cost of the unsteady ones. */
  #steadyRounds = 0;
  /** Moving average of the time from an acknowledgement to the client's next message. */
  #usualPauseMs = 0;
  /** Monotonic time of the last acknowledgement that had waited for the disk. */
  #acknowledgedMs = Number.NEGATIVE_INFINITY;
  /** The latest round trips in a row in which all messages were prompt. */
  #promptRounds = 0;
  /** The recent deliveries that the client may still answer. */
  #unanswered = 0;
  /** Monotonic time of the last delivery to the client. */
  #deliveredMs = Number.NEGATIVE_INFINITY;

  /** @param delivered the messages that the client has been sent so far */
  constructor(clock: Pick<Clock, 'monotonicMs'>, delivered: number) {
    this.#clock = clock;
    this.noteDeliveries(delivered);
  }

  /** Notes messages to the client. Any of them may be a request. */
  noteDeliveries(count: number): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#deliveredMs >= reactionMs) this.#unanswered = 0;
    this.#deliveredMs = nowMs;
    this.#unanswered += count;
  }

  /** Notes a PUBACK or PUBREC that has waited for the disk. */
  noteAcknowledgement(): void {
    this.#acknowledgedMs = this.#clock.monotonicMs();
    if (this.#inFlight === 0) return;
    if (this.#inFlight !== this.#stoppedAt) this.#steadyRounds = 0;
    this.#stoppedAt = this.#inFlight;
    this.#inFlight = 0;
  }

  /**
   * Notes a message from the client.
   * @param unacknowledged the client's earlier messages whose acknowledgements wait for the disk
   * @returns whether the message may wait for the pace
   */
  notePublish(qos: QoS, unacknowledged: number): boolean {
    const nowMs = this.#clock.monotonicMs();
    const inFlight = unacknowledged + 1;
    const isFull =
      inFlight === this.#stoppedAt &&
      (inFlight === this.#inFlightMax || this.#steadyRounds >= steadyRoundsMin);
    const isAsked = this.#unanswered > 0 && nowMs - this.#deliveredMs < reactionMs;
    const isAnswer = isAsked && (isFull || this.#unanswered <= unansweredMax);
    // Dropping an eighth keeps unrelated deliveries from adding up.
    if (isAsked) this.#unanswered -= Math.max(1, Math.floor(this.#unanswered / 8));
    if (qos === 0) return !isAnswer;

    const pauseMs = nowMs - this.#acknowledgedMs;
    if (pauseMs >= promptMs) this.#promptRounds = 0;
    else if (this.#inFlight === 0) this.#promptRounds += 1;
    if (this.#inFlight === 0) this.#notePause(pauseMs);
    this.#inFlight = inFlight;
    this.#inFlightMax = Math.max(this.#inFlightMax, inFlight);
    // With QoS 2, a message stays in the client's window after its PUBREC, so `inFlight` is too low.
    if (isAnswer || (pauseMs < reactionMs && (isFull || qos === 2))) return false;
    return this.#promptRounds < promptRoundsMin && inFlight < bulkCount;
  }

  /** Scores a round trip. A waiting client reacts equally fast whenever it is acknowledged. */
  #notePause(pauseMs: number): void {
    const deviationMs = pauseMs - this.#usualPauseMs;
    const rounds = this.#steadyRounds + (Math.abs(deviationMs) < jitterMs ? 1 : -unsteadyCost);
    this.#steadyRounds = Math.max(0, Math.min(2 * steadyRoundsMin, rounds));
    if (pauseMs < reactionMs) this.#usualPauseMs += deviationMs / (this.#steadyRounds + 2);
  }
}
