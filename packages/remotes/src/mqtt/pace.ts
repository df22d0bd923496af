/**
 * Spaces the messages of a connection: by the option `rate`, and by what the remote has refused. A
 * refusal can also mean the message itself, so it lowers the rate only if a retry soon succeeds.
 */
import type { Clock } from '@godwit/runtime';

/** Brokers count their rates by the second. */
const pauseMs = 1000;
/** A retry that succeeds later than this has waited for something else than a rate. */
const proofMsMax = 5000;
/** After a refusal, the rate is this part of what the remote took in a second. */
const keptPart = 0.8;
/** A line can break after few messages, so one refusal lowers the rate to no less than this part. */
const keptPartMin = 1 / 4;
/** The rate from which {@link keptPartMin} counts if the connection has no lower one. */
const assumedPerSecond = 200;
/** The lowered rate has doubled after this time, and then rises ever faster. */
const doublingMs = 30_000;
/** A timer that is late by this much costs no throughput. */
const slackMs = 20;

export class SendingPace {
  readonly #clock: Clock;
  readonly #perSecondMax: number;
  #lowered: { perSecond: number; atMs: number } | null = null;
  /** The refused message whose retry will show whether the rate was too high. */
  #refusal: { number: number; perSecond: number; atMs: number } | null = null;
  #nextAtMs = Number.NEGATIVE_INFINITY;
  /** Accepted messages in the second that began at `atMs`, and in the second before. */
  #accepted = { atMs: Number.NEGATIVE_INFINITY, count: 0, previous: 0 };

  constructor(clock: Clock, perSecondMax: number) {
    this.#clock = clock;
    this.#perSecondMax = perSecondMax;
  }

  /** Takes a turn for one message. @returns how long that message has to wait */
  takeTurn(): number {
    const nowMs = this.#clock.monotonicMs();
    const atMs = Math.max(this.#nextAtMs, nowMs - slackMs);
    this.#nextAtMs = atMs + (1000 + 2 * slackMs) / this.#perSecond(nowMs);
    return Math.max(0, Math.ceil(atMs - nowMs));
  }

  /** @param number the message's number in the flow's queue */
  noteAccepted(number: number): void {
    const nowMs = this.#clock.monotonicMs();
    const { atMs, count } = this.#accepted;
    if (nowMs - atMs >= 1000)
      this.#accepted = { atMs: nowMs, count: 0, previous: nowMs - atMs < 2000 ? count : 0 };
    this.#accepted.count += 1;
    if (this.#refusal?.number !== number) return;
    if (nowMs - this.#refusal.atMs <= proofMsMax) this.#lowered = this.#refusal;
    this.#refusal = null;
  }

  /** The remote has refused a message in a way that fits a rate limit. */
  noteRefused(number: number): void {
    if (this.#refusal?.number === number) return;
    const atMs = this.#clock.monotonicMs();
    const { count, previous, atMs: countedAtMs } = this.#accepted;
    const taken = atMs - countedAtMs < proofMsMax ? Math.max(count, previous) : 0;
    const current = this.#perSecond(atMs);
    const lowest = Math.max(1, keptPartMin * Math.min(current, assumedPerSecond));
    // An idle connection has not tested the remote's limit, so it keeps its rate.
    const perSecond = taken === 0 ? current : Math.max(lowest, keptPart * taken);
    this.#refusal = { number, perSecond, atMs };
    this.#nextAtMs = atMs + pauseMs;
  }

  /** The latest refusal has turned out to be about one message. */
  forgetRefusal(): void {
    this.#refusal = null;
  }

  #perSecond(nowMs: number): number {
    if (this.#lowered === null) return this.#perSecondMax;
    const { perSecond, atMs } = this.#lowered;
    return Math.min(this.#perSecondMax, perSecond * 2 ** (((nowMs - atMs) / doublingMs) ** 3));
  }
}
